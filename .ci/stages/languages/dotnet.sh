#!/usr/bin/env bash
# A service on .NET runs under faults and repeats exactly, and a missing sync is detected.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian python3
install_conda dotnet 10.0
PATH=$tools/dotnet-10.0/lib/dotnet:$PATH
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true DOTNET_NOLOGO=1 DOTNET_CLI_HOME=$work
export DOTNET_GENERATE_ASPNET_CERTIFICATE=false DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
enter_examples

mkdir "$work/dotnet" && cd "$work/dotnet"
cp "$root/sim/init/tests/Server.cs" .
cat >Server.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <InvariantGlobalization>true</InvariantGlobalization>
    <NuGetAudit>false</NuGetAudit>
  </PropertyGroup>
</Project>
XML
# The service needs no package, so this directory stands in for the registry.
dotnet build --source . --output app --disable-build-servers -warnaserror
check_service dotnet app/Server.dll
