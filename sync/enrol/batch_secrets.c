/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/batch_secrets.h"

#include "shim/base/slice.h"

#include <ctype.h>
#include <stdio.h>

#define WORDS_BYTES 512
#define PHRASE_BYTES 32

/* Each list has phrases between commas, which are searched in the result of split_words().  A space
 * at either end of a phrase is the edge of a word, so " pass " does not match "passage". */
#define INNOCENT "secretar, key account, key contact, key customer, key holder, turn key "
#define SECRET \
	"passw,pass word,passphrase,passcode,passkey,pwd,pswd,secret,token,credential,psk ," \
	"kubeconfig,connection string,community string,snmp community,snmpcommunity,kennwor," \
	"wachtwoord,mot de passe,motdepasse,contrase, pass , pw , pws , key , keys , pin , pins ," \
	" pincode , puk , otp , totp , cred , creds , auth , bearer , jwt , mdp , senha , clave ," \
	" wpa ,bitlocker recovery"
/* One of these and an ending make a secret, as in "apikey", "rootpw" and "door code". */
#define OWNERS \
	"access,activation,admin,alarm,api,auth,bios,bitlocker,bmc,db,door,drac,encryption,ilo," \
	"ipmi,join,licence,license,login,luks,master,priv,private,recovery,root,router,safe," \
	"security,shared,signing,sim,snmp,ssh,ssl,sudo,tls,unlock,user,vnc,vpn,wep,wg,wifi,wi fi," \
	"wireguard,wlan,wpa"
#define ENDINGS "key ,keys ,pass ,pw ,pin ,code , code "

/* "BMCPassword2" and "bmc_password" both become " bmc password ", if the case counts. */
static void split_words(struct bytes heading, bool heeds_case, char ret_words[WORDS_BYTES])
{
	size_t size = 1;

	ret_words[0] = ' ';
	for (size_t i = 0; i < heading.size && size < WORDS_BYTES - 3; i++) {
		const uint8_t byte = heading.data[i];
		const bool follows_lower = i && islower(heading.data[i - 1]);
		const bool precedes_lower = i + 1 < heading.size && islower(heading.data[i + 1]);
		const bool is_boundary = !isalpha(byte) || (heeds_case && isupper(byte) &&
							    (follows_lower || precedes_lower));

		if (is_boundary && ret_words[size - 1] != ' ')
			ret_words[size++] = ' ';
		if (isalpha(byte))
			ret_words[size++] = (char)tolower(byte);
	}
	if (ret_words[size - 1] != ' ')
		ret_words[size++] = ' ';
	ret_words[size] = 0;
}

static char *find_phrase(char *words, struct bytes start, struct bytes end)
{
	char phrase[PHRASE_BYTES];

	snprintf(phrase, sizeof(phrase), "%.*s%.*s", (int)start.size, (const char *)start.data,
		 (int)end.size, (const char *)end.data);
	return strstr(words, phrase);
}

static bool has_phrase(char *words, struct bytes start, struct bytes ends)
{
	while (ends.size)
		if (find_phrase(words, start, slice_cut(&ends, ',')))
			return true;
	return false;
}

static bool has_secret_word(struct bytes heading, bool heeds_case)
{
	struct bytes innocent = BYTES_LITERAL(INNOCENT), owners = BYTES_LITERAL(OWNERS);
	char words[WORDS_BYTES];

	split_words(heading, heeds_case, words);
	while (innocent.size) {
		const struct bytes phrase = slice_cut(&innocent, ',');
		char *found = find_phrase(words, BYTES_LITERAL(""), phrase);

		if (found)
			memset(found, ' ', phrase.size);
	}
	while (owners.size)
		if (has_phrase(words, slice_cut(&owners, ','), BYTES_LITERAL(ENDINGS)))
			return true;
	return has_phrase(words, BYTES_LITERAL(""), BYTES_LITERAL(SECRET));
}

/* A capital begins a word in "tillKey", but not in "APIkey" or "PINs". */
bool batch_is_secret(struct bytes heading)
{
	return has_secret_word(heading, true) || has_secret_word(heading, false);
}
