<#
.SYNOPSIS
Runs one node with its own PostgreSQL, and prints the URL of its hosted pages (hellojohn dev).

.DESCRIPTION
The hosted pages are those for logging in, registering and one's own account.
When the node is ready, it prints the URL of the console, and the administrator's email address and password. Ctrl-C stops it.

.PARAMETER Port
The port on this machine.

.PARAMETER Data
The directory of everything that is kept; data/dev in the repository by default. On Windows it is a Linux path.

.EXAMPLE
scripts/dev-ui.ps1 -Port 9000

.NOTES
Runs through WSL on Windows and directly elsewhere; Get-Help scripts/lib/Invoke-BashScript.ps1 has the details.
Tested with PowerShell 7 on Linux, and with a stand-in for wsl.exe. Windows itself was not tried.
#>
[CmdletBinding(PositionalBinding = $false)]
param(
    [ValidateRange(1, 65535)] [int] $Port = 8080,
    [string] $Data
)
$ErrorActionPreference = 'Stop'

Write-Host "When the node is ready, open its hosted pages: http://localhost:$Port/t/local"
$arguments = @('--port', $Port; if ($Data) { '--data', $Data })
& (Join-Path $PSScriptRoot 'lib/Invoke-BashScript.ps1') scripts/dev $arguments
exit $LASTEXITCODE
