# shellcheck shell=sh
# Functions that write the messages of the SDKs' protocol.

send() {
    printf '%s\n' "$1" >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"
}

# Arguments: type, hit, condition and message.
assertion() {
    send "{\"antithesis_assert\":{\"assert_type\":\"$1\",\"hit\":$2,\"condition\":$3,\"message\":\"$4\",\
\"must_hit\":true,\"details\":{\"pid\":$$},\"location\":{\"file\":\"node.sh\",\"begin_line\":7}}}"
}

always() {
    assertion always true "$@"
}

setup_complete() {
    send '{"antithesis_setup":{"status":"complete"}}'
}
