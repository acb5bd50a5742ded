# Describes how Squall runs your services (see docs/reference/system-file.md of its manual).
format: 1
name: @NAME@

# Each run reads these files as Compose does, and makes a role of each service.
compose: { @SOURCES@ }

# The changes to those roles (see docs/reference/containers.md#compose-files).
@ROLES@
# The date on which every run starts. TLS certificates must be valid on it.
date: @DATE@

@CLIENTS@
