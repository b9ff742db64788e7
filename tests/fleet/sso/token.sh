#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# token.sh ISSUER NAME [CURL_FLAGS...] : signs in at the provider with an authorization code, and prints the ID token.
set -euo pipefail
issuer=$1 name=$2
curl=(curl -fsS --noproxy '*' --max-time 60 "${@:3}")
client='client_id=kedge&redirect_uri=http://localhost:8000'
verifier=$(openssl rand -hex 32)
challenge=$(printf %s "$verifier" | openssl sha256 -binary | basenc --base64url | tr -d =)

redirect() { "${curl[@]}" -o /dev/null -w '%{redirect_url}' "$@"; }

url=$(redirect "$issuer/auth?$client&response_type=code&scope=openid+email&code_challenge=$challenge&code_challenge_method=S256")
url=$(redirect "${url%%\?*}" -d "id=${url##*=}&username=$name&password=$name")
url=$(redirect "$url")
"${curl[@]}" "$issuer/oauth/token" -d "$client&grant_type=authorization_code&code_verifier=$verifier&${url#*\?}" | jq -enr 'input.id_token'
