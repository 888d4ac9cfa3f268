# Calls one script of this folder. An error that the script does not expect fails it.
$ErrorActionPreference = 'Stop'

function Assert-Equal($Actual, $Expected) {
    if (($Actual -join ' ') -cne ($Expected -join ' ')) { throw "Expected '$Expected', but got '$Actual'" }
}

function Assert-True($Value) {
    if (-not $Value) { throw 'Expected a true value' }
}

function Assert-Error([string] $Pattern, [scriptblock] $Action) {
    try { $null = & $Action }
    catch {
        if ("$($_.FullyQualifiedErrorId) $_" -notmatch $Pattern) { throw "Expected an error like '$Pattern', but got: $($_.FullyQualifiedErrorId) $_" }
        return
    }
    throw "Expected an error like '$Pattern'"
}

function Wait-Until([scriptblock] $Condition) {
    for ($limit = (Get-Date).AddSeconds(90); -not (& $Condition); Start-Sleep -Milliseconds 200) {
        if ((Get-Date) -gt $limit) { throw "Still not true: $Condition" }
    }
}

$script, $rest = $args
try { & "$PSScriptRoot/$script" $rest }
catch {
    Write-Host "$_`n$($_.ScriptStackTrace)"
    exit 1
}
