# shellcheck shell=bash
# usage: ./dev release [--list | --again] [STAGE...]
#
# Runs these stages, or all that a release needs. Their budgets add up to less than two hours on two processors with empty
# caches. A release also needs a pass of .ci/run, whose linters and AddressSanitizer these stages do not repeat.
# A stage is left out if it has passed on the present product and its own tests, so the same command resumes after a failure
# or an interruption. The seeds follow from the version. The output of each stage stays in build/passed.
#
#   records     The version, the changelog, the golden set and the archived examples of a new release.
#   tests       All tests with full optimisation, including the packages and the programs and data of all releases.
#   upgrade     One cluster under load, from the previous release to this build.
#   tsan        The tests that use several threads, with the thread sanitizer. Run it after a change to threads.
#   seeds       100 seeds of the simulator.
#   lifecycle   1,000 seeds of the lifecycle test.
#   crash       2,000 images of power losses.
#   chaos       Five minutes of faults around real processes.
#   fuzz        30 seconds for each fuzz target.
#
# The extended checks gate no release. They run by name, or all with "extended", and tests/release/extended.txt records
# when each has last passed.
#
#   asan            The unit, process and simulator tests with the address and undefined-behaviour sanitizers.
#   install         Builds from a git URL, of the core and of everything. Run it after a change to the build.
#   containers      The Compose and Kubernetes files, and the Helm chart.
#   redis-clients   Redis' own tests, and programs that use Redis. Run it after a change to the Redis server.
#   namespace       Programs on a mount of the example file system, through killed leaders. It needs root, libfuse3-dev, attr and rsync.
#   upgrades        One cluster under load, from release 1.0.0 through each later one to this build.
#   limits          Each size of docs/limits.md, at its limit and beyond it. Run it after a change to a limit.
#   sources         The linters and their test, the workflows, the documentation site, and each source compiled alone.
#   soak            The stages from seeds to fuzz, five to ten times as long.
#   mutants         Whether the tests notice each planted bug.
#   ports           The check port-NAME for each system of `./dev port`.
#
#   --list    Only say which stages have passed.
#   --again   Also run the stages that have passed.

exec tests/release/run.sh "$@"
