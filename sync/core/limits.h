/* SPDX-License-Identifier: Apache-2.0 */
/* limits.h - every maximum of sync, with its unit and its reason. */
#ifndef SYNC_CORE_LIMITS_H
#define SYNC_CORE_LIMITS_H

#include "shim/base/limits.h"

/* --- causality -------------------------------------------------------------------------------- */
#define SITE_BYTES 16
#define VECTOR_ACTORS_MAX 65536	   /* 10,000 sites and their restores, with room */
#define VECTOR_INTERVALS_MAX 65536 /* of one actor; steady state is one */
#define VECTOR_BYTES_MAX (4 * MIB) /* one encoded vector; steady state is some 25 B an actor */
#define HLC_SKEW_MS_MAX 60000 /* a stamp further ahead is not adopted; edges without NTP drift */
#define HLC_CEILING_STEP_MS 10000 /* stamps promised to the disk at a time: one write per 10 s */

/* --- objects ---------------------------------------------------------------------------------- */
#define CODEC_COLUMNS_MAX 4096 /* of one object; a value with more is one opaque column */
#define CODEC_ENTRIES_MAX 1024 /* of one map or list; one with more is one column */
#define CODEC_DEPTH_MAX 128    /* nested arrays and maps; apiservers allow 64 in CBOR */

/* --- states of keys --------------------------------------------------------------------------- */
#define META_BYTES_MAX (16 * MIB) /* siblings of one key with their bytes: ten full-sized ones */

/* --- rules ------------------------------------------------------------------------------------ */
#define RULES_HASH_BYTES 16
#define RULES_FILE_BYTES_MAX (256 * KIB) /* some thousand rows, written by hand */
#define RULES_ROWS_MAX 512		 /* each key is compared with all of them: 3 us */
#define RULES_COLUMNS_MAX 32		 /* of one row */
#define RULES_NAMESPACES_MAX 4096	 /* of one file */
#define RULES_TEXT_BYTES_MAX 1024	 /* a pattern, a name, a reason */
#define RULES_ARENA_BYTES (16 * MIB)	 /* a table with all of that */

/* --- the engine ------------------------------------------------------------------------------- */
#define CLAIMS_MAX 64	    /* comparisons under way at once, everywhere; of one key too */
#define PEERS_MAX 16384	    /* sites that a site has ever talked to itself */
#define POINTS_MAX 32	    /* remembered points of a peer's log; newest dense, then sparser */
#define SPACES_MAX 16384    /* sites in one store: each an engine of some 30 KiB */
#define SPACE_BYTES_MAX 256 /* "/sites/" and a name that can be a label of DNS, with room */
#define NAMED_KEY_BYTES_MAX (32 * KIB) /* in the name of a record; names may have 64 KiB */
#define WINDOW_KEYS_MAX 128	       /* some 2 ms of the receiver's writer */
#define WINDOW_BYTES_DEFAULT (256 * KIB)
#define WINDOWS_AHEAD_MAX 4	     /* sent and not acknowledged */
#define SMALL_WINDOWS_AHEAD_MAX 16   /* the same on a distant link without a queue (push.c) */
#define SMALL_WINDOW_BYTES_MAX (4 * KIB) /* The 12 further ones take 6 s at 64 kbit/s. */
#define PAGE_KEYS_MAX 128	     /* of a comparison: fetched and merged at a time */
#define SESSION_LATE_KEYS_MAX 65536  /* merged from others meanwhile; more start it anew */
#define CLOCK_STEPS_MAX 4096	     /* merges whose revisions a window may end at */
#define WAITERS_MAX 10000	     /* clients that wait for a token */
#define BREAKER_PERIOD_MS 600000     /* over which a peer's deletes are counted */
#define BREAKER_DELETES_DEFAULT 100  /* of one kind in one namespace: so many are never held, */
#define BREAKER_PERMILLE_DEFAULT 250 /* nor is this part of them; rollouts stay below it */
#define LINKED_NOTE_MS 300000	     /* a link that is up is noted so often, where gates ask */
#define BREAKER_FOLDERS_MAX 1024     /* kinds in namespaces that lose keys at once; 72 KB */
#define OVERLAY_GRACE_MS 40000	     /* without a link: as kube's node-monitor-grace-period */
#define LOG_HOLD_REVISIONS_MAX 65536 /* kept for a peer: some 64 MiB of rows of 1 KB */
#define LOG_HOLD_SHARE 2	     /* ... while the database has less than 1 in 2 of its quota */
#define JOURNAL_BYTES_MAX (16 * MIB) /* the conflict journal (journal_trim.h) */
#define WATERMARK_LEASE_REVISIONS 10000 /* reserved at a time: one small file synced per so many */
#define INCARNATION_JUMP 1000		/* revisions, beyond what any peer has seen */
#define DELETED_BYTES_MAX (64 * MIB) /* the deleted objects of one site or twin */
#define KEY_ARENA_BYTES (64 * MIB)	/* of one key's merge: three states of META_BYTES_MAX */

/* --- objects of kedge's own, for apiservers --- */
#define KUBE_OBJECT_BYTES_MAX MIB /* a Site has 1 kB; others may have put annotations on it */
#define CARD_LAG_MS 30000	  /* lacking something for less is work, for more a state */
#define CARD_PAUSE_MS 5000	  /* between two writes of one Site */
#define CARD_FIGURES_MS 30000	  /* ... where only figures changed */
#define CARD_REFRESH_MS 600000	  /* ... where only time went by */
#define EVENTS_WAITING_MAX 1000	  /* conflicts of a heal; more are counted and not told */
#define EVENTS_PER_SECOND 10	  /* each is a write with its sync to the disk */
#define EVENTS_LEASE_S 3900	  /* an hour, as apiservers keep Events, and ... */
#define EVENTS_LEASE_SHARE_S 300  /* how long one lease is given to new ones */
#define EVENT_TEXT_BYTES_MAX 1024 /* what apiservers allow in a message */

/* --- rules that change while sites run --- */
#define FORMER_RULES_MAX 512 /* tables replaced since the start, 2 for each change of the file */

/* --- answers to people --- */
#define INSPECT_LIMIT_DEFAULT 100	/* entries of a list; --limit sets it */
#define INSPECT_LIMIT_MAX 1000		/* some 50 ms of the sync loop */
#define INSPECT_NAMES_MAX 25000		/* records looked at for one list: 50 ms of the sync loop */
#define INSPECT_DIFFERENCES_MAX 100	/* of two values, told one by one */
#define INSPECT_TEXT_BYTES_MAX 4096	/* of one value, unless --full asks for all */
#define INSPECT_ARENA_BYTES (128 * MIB) /* one question: a key's state, and what is made of it */

#define COVER_BYTES_MAX 500 /* of the list of namespaces that a site takes */

/* --- comparing sites -------------------------------------------------------------------------- */
#define RECONCILE_KEYS_MAX 16777216	   /* of one range; keys apart they take 512 MB */
#define RECONCILE_BRANCHES 16		   /* parts that an unequal range is cut into */
#define RECONCILE_LEAF_KEYS 32		   /* a range with no more of them is sent as a list */
#define RECONCILE_MESSAGE_BYTES (64 * KIB) /* one message; what does not fit comes later */
#define RECONCILE_KEY_BYTES_MAX (2 * MIB)  /* above what a request may hold */

/* --- what sites say to each other ------------------------------------------------------------- */
#define MESSAGE_BYTES_MAX (4 * MIB) /* one message; some seconds of a slow uplink */
#define VALUE_BYTES_MAX (4 * MIB)   /* made from a delta; what a message could carry whole */
#define MESSAGE_ENTRIES_MAX 65536   /* of one window or page; real ones take 64 bytes at least */
#define MESSAGE_TOUCHES_MAX 262144  /* of all entries of one window: 8 MiB decoded */
#define MESSAGE_KEYS_MAX 65536	    /* asked for at a time */
#define MESSAGE_POINTS_MAX 1024	    /* of a log; a newer site may remember more than POINTS_MAX */
#define MESSAGE_VERSIONS_MAX 4096   /* prefixes; one a resource, and a cluster has some hundreds */
#define MESSAGE_API_VERSIONS_MAX 64 /* of one prefix; resources have three at most */
#define MESSAGE_KEY_IDS_MAX 1024    /* one for each key that an apiserver may decrypt with */
#define MESSAGE_ARENA_BYTES_MAX (24 * MIB) /* decoded: entries, dots and actors, all at most */
#define MESSAGE_TEXT_BYTES_MAX 4096	   /* for people */
#define GATED_QUESTIONS_MAX 64 /* to one peer; one more, and the oldest is asked again */
/* A page of one key, which comes in segments: its state of META_BYTES_MAX, and its value. */
#define PAGE_BYTES_MAX (24 * MIB)

/* --- links ------------------------------------------------------------------------------------ */
#define LINK_SITES_DEFAULT PEERS_MAX  /* streams from edges at once, some 150 kB each */
#define LINK_HUBS_MAX 20	      /* to dial, in order of preference */
#define LINK_NAME_BYTES_MAX 255	      /* a certificate's common name */
#define LINK_SERIAL_BYTES_MAX 20      /* a certificate's serial number (RFC 5280) */
#define LINK_ADDRESS_BYTES 256	      /* host:port; a name has 253 characters at most */
#define LINK_CREDENTIAL_BYTES_MAX MIB /* one PEM text: some hundreds of certificates */
#define LINK_PIECE_BYTES (64 * KIB)   /* a longer frame goes in pieces: half a second of 1 Mbit/s */
#define LINK_QUEUE_BYTES_MAX                                                                       \
	(32 * MIB) /* to send, of one link: 100 windows; beyond, it is closed */
#define LINK_UNREAD_BYTES_MAX (4 * MIB) /* received, not yet delivered; beyond, nothing is read */
#define LINK_UNREAD_OVERHEAD_BYTES 128	/* what each of them counts for besides */
#define LINK_COMPRESS_BYTES_MIN 512	/* a shorter message gains nothing worth the time */
#define LINK_DEAD_MS 22000		/* a dead link is noticed within; by a hub in 13 s */
#define LINK_BACKOFF_MS_MIN 1000	/* between dials, with jitter, doubling ... */
#define LINK_BACKOFF_MS_MAX 10000	/* ... up to this: people wait for a link that is back */
#define LINK_DIAL_MS 20000	      /* from a dial to the link being up; TLS over a slow uplink */
#define LINK_BRIEF_DIAL_MS 4000 /* the same for a fallback address, early in an outage */
#define LINK_DIAL_ADDRESSES_MAX 8 /* of one name that each get that much time */
#define LINK_CLOSE_MS 1000	      /* for the reason to get through to the peer */
#define LINK_STREAMS_PER_CONNECTION 2 /* a link or an Enrol, and one whose end is on its way */
#define LINK_STRANGERS_MAX 1024	      /* connections that are no site's yet; a hub's sites may */
#define LINK_STRANGER_MS 40000	      /* ... all come back at once; each has this long */
#define LINK_UNANSWERED_MAX 128	      /* sites that wait to be let in; more wait outside */
#define LINK_PING_AFTER_MS 9000	      /* without a sign of life, and ... */
#define LINK_PING_WAIT_MS 4000	      /* ... for the answer, while nothing else moves; ... */
#define LINK_GRPC_WAIT_MS 12000	      /* ... by gRPC, which does not see what moves */
#define LINK_WINDOW_MIN (32 * KIB)    /* under way to the hub: 4 s of 64 kbit/s; grows up to ... */
#define LINK_WINDOW_MAX (1 * MIB)     /* ... this, either way: 10 MB/s over 100 ms */
#define LINK_ENROL_BYTES_MAX (64 * KIB) /* one request, one answer: certificates and a token */
#define LINK_ENROLS_BYTES_MAX MIB	/* requests that wait at once; beyond: told to try again */
#define LINK_ENROL_OVERHEAD_BYTES 512	/* what each of them counts for besides */
#define LINK_ENROL_MS 30000		/* a request that is not answered by then is refused */
#define LINK_LOG_LINES_PER_MINUTE 20	/* of gRPC's own; anybody can cause them */

/* --- pod access ------------------------------------------------------------------------------- */

#define ACCESS_SESSIONS_MAX 8		     /* open at one site */
#define ACCESS_REQUEST_BYTES_MAX (16 * KIB)  /* the names, parameters and headers together */
#define ACCESS_RESPONSE_BYTES_MAX (16 * KIB) /* read to find the status and an error message */
#define ACCESS_TOKEN_BYTES_MAX (16 * KIB)    /* A service account's token has about 1 KiB. */
#define ACCESS_CREDIT_BYTES (64 * KIB)	     /* of a session, each way; part of the protocol */
#define ACCESS_SOCKET_BYTES (32 * KIB)	     /* for a client of the hub; the kernel doubles it */
#define ACCESS_DATA_BYTES_MAX 4000	     /* in a message; too small for link_quiet_ms() */
#define ACCESS_WINDOW_BYTES_FIRST (4 * KIB)  /* in flight on a link: 0.5 s at 64 kbit/s */
#define ACCESS_WINDOW_BYTES_MAX (128 * KIB)  /* what sync waits for if a link slows down */
#define ACCESS_RESPONSE_MS 40000	     /* An API server gives up on a kubelet after 30 s. */
#define ACCESS_OPEN_MS 60000		     /* for the site's answer, over a slow link */
#define ACCESS_LINGER_MS 10000		     /* to deliver the input of a client that has left */

/* --- identities of sites ---------------------------------------------------------------------- */
#define ENROL_SITES_MAX PEERS_MAX	   /* of one hub, removed ones that are still listed too */
#define ENROL_NAME_BYTES_MAX 63		   /* a DNS label */
#define ENROL_ADDRESSES_MAX 8		   /* of one hub, in a token */
#define ENROL_ADDRESS_BYTES_MAX 260	   /* a DNS name of 253, colon and port */
#define ENROL_CERTIFICATE_BYTES_MAX 2048   /* DER, P-256; ours have some 450 */
#define ENROL_CAS_MAX 4			   /* trusted at once: one, and room to change it */
#define ENROL_KEYS_MAX 16		   /* of a site; each replacement of a member adds one */
#define ENROL_MESSAGE_BYTES_MAX (16 * KIB) /* request and answer; about 0.5 and 1 KiB */
#define ENROL_TOKEN_BYTES_MAX (8 * KIB)	   /* printed; one with one address has about 700 */
#define ENROL_FILE_BYTES_MAX (32 * MIB)	   /* ENROL_SITES_MAX entries of 600 bytes, and room */
#define ENROL_LOCK_WAIT_MS 5000		   /* for another process that changes the same folder */
#define ENROL_TOKEN_VALID_S_MAX (365 * 86400) /* of --valid; an invitation is no standing key */
#define ENROL_SITE_DAYS 90		      /* a site's certificate; renewed when 60 are left */
#define ENROL_READMIT_DAYS 365		/* after it expired a known key still gets a new one */
#define ENROL_HUB_DAYS 3650		/* the hub's own; renewed when half is left */
#define ENROL_TIME_S_MAX 253402300799LL /* the year 9999, as far as X.509 goes */
#define ENROL_CA_DAYS 7300		/* the hub's CA */

#endif
