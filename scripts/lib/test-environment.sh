#!/usr/bin/env bash
# Unsets the options of `rast`, because tests choose their own. The variables of the tests themselves stay.
for variable in "${!RAST_@}"; do
    case $variable in RAST_SEEDS | RAST_REWRITE) ;; *) unset "$variable" ;; esac
done
