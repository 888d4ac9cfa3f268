& "$PSScriptRoot/change-everything.ps1" -WhatIf
