#!/usr/bin/env bash
# Installs Chromium, which the tests of krop's page need, where that is possible without asking.
exec "$(dirname "${BASH_SOURCE[0]}")/debian.sh" chromium chromium fonts-dejavu-core
