# shellcheck shell=bash disable=SC2154
# usage: ./dev sim [--core | --answers] [--seeds N] [--from SEED] [--verbose] [--no-shrink]
#
# Simulates clusters of whole members in virtual time: 50 seeds of 60 simulated seconds.
# If a seed fails, it prints a command that repeats the failure, and then looks for a smaller case.
#
#   --core            Simulate only the consensus core. This is much faster.
#   --answers         Simulate edited builds, clocks and crashing commands. Takes only --seeds, --from and --verbose.
#   --seeds N         Run N seeds.
#   --from SEED       Start with this seed.
#   --no-shrink       Do not look for a smaller case.
#   --threads N       Run N seeds at once. Not with --core.
#   --members N, --families A,B,C, --until 12.5s
#                     Repeat a smaller case.

install_missing "${library_packages[@]}"
simulator=member
case ${1:-} in --core | --answers) simulator=${1#--} && shift ;; esac
build release "tests/sim/$simulator/${simulator}_sim" || exit 1
exec "build/release/tests/sim/$simulator/${simulator}_sim" "$@"
