# Squall's own client performs the workloads (see docs/reference/workloads.md#built-in-clients). With options:
# protocol: { @PROTOCOL@: { @OPTIONS@ } }
protocol: @PROTOCOL@
