# Describes how Squall runs your services (see docs/reference/system-file.md of its manual).
format: 1
name: @NAME@

# Each run reads the variables and the commands of every `service` from these files, so no secret
# is stored here. `checksum` detects other changes, which the roles below must follow.
compose: { @SOURCES@ }

# `publish` forwards ports of localhost on the clients' hosts.
nodes:
@ROLES@
# The date on which every run starts. TLS certificates must be valid on it.
date: @DATE@

@CLIENTS@
