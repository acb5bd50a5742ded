# Describes how Squall runs your tests, which start their own server.
# Every key is explained in docs/reference/system-file.md of Squall's manual.
format: 1
# The scenarios repeat this name as `system_file`, so that they run on nothing else.
name: @NAME@

@NODES@
# The date on which every run starts. TLS certificates must be valid on it, so it is the day
# after this file was written.
date: @DATE@

# The tests run in a private copy of `workdir`. Squall takes their place at a request to their
# server, and sends two at once (see docs/reference/requests.md#taking-over-from-the-tests).
commands:
@CLIENTS@
