# Compiles the cmdlets at the first import, and loads them. An assembly refers to the version of .NET that built it, so
# the module ships as source. The script block keeps its preferences away from the cmdlets.
& {
    $ErrorActionPreference = 'Stop'
    $WhatIfPreference = $false
    $ConfirmPreference = 'None'
    $name = 'Muster.FailoverClusters.dll'
    $sources = [IO.Directory]::GetFiles("$PSScriptRoot/src", '*.cs')
    [Array]::Sort($sources)

    # Whether only this user and root can replace the directory or a file in it.
    function Test-Private([IO.DirectoryInfo] $directory) {
        for (; $directory -and -not $IsWindows; $directory = $directory.Parent) {
            if (-not $directory.Exists) { continue }
            $item = Get-Item -LiteralPath ($directory.ResolveLinkTarget($true) ?? $directory).FullName -Force
            $mode = $item.UnixFileMode
            $isOpen = ($mode -band 'GroupWrite, OtherWrite') -and -not ($mode -band 'StickyBit')
            if ($isOpen -or $item.User -cnotin 'root', [Environment]::UserName) { return $false }
        }
        $true
    }

    # The cache of this user, or nothing if there is no private one.
    function Get-Cache {
        $base = if ($IsWindows) { $env:LOCALAPPDATA } elseif ($env:XDG_CACHE_HOME) { $env:XDG_CACHE_HOME } else { "$HOME/.cache" }
        $text = "$($PSVersionTable.PSVersion) $([Environment]::Version) $($sources.ForEach({ [IO.File]::ReadAllText($_) }))"
        $digest = [Convert]::ToHexString([Security.Cryptography.SHA256]::HashData([Text.Encoding]::UTF8.GetBytes($text)))
        $path = [IO.Path]::GetFullPath("$base/muster-powershell/$($digest.Substring(0, 32))")
        if (-not (Test-Private $path)) { return }
        try {
            foreach ($part in $base, [IO.Path]::GetDirectoryName($path), $path) {
                $null = if ($IsWindows) { [IO.Directory]::CreateDirectory($part) }
                else { [IO.Directory]::CreateDirectory($part, 'UserRead, UserWrite, UserExecute') }
            }
        }
        catch [UnauthorizedAccessException], [IO.IOException] { return }
        # Another user may have created a part of the path since the first check.
        if (Test-Private $path) { $path }
    }

    $cache = Get-Cache
    if ($cache -and [IO.File]::Exists("$cache/$name")) { return Import-Module "$cache/$name" }
    # Several scripts may import the module at once, so each compiles in its own directory.
    $work = if ($cache) { [IO.Directory]::CreateDirectory("$cache/$([Guid]::NewGuid())") } else { [IO.Directory]::CreateTempSubdirectory() }
    try {
        Add-Type -Path $sources -OutputAssembly "$work/$name"
        if ($cache) { [IO.File]::Move("$work/$name", "$cache/$name", $true) }
        Import-Module "$($cache ?? $work)/$name"
    }
    finally {
        # Windows does not delete an assembly that is loaded.
        Remove-Item -LiteralPath $work -Recurse -ErrorAction Ignore
    }
}
