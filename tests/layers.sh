#!/usr/bin/env bash
# Includes point downward only, and third-party headers stay where they belong.
#
#   lib, examples -> include/flotilla <- src/db -> src/{member, repair} -> src/{datadir, services} -> src/{convert, journal}
#   -> src/schema -> src/{log, state, net} -> src/{engine, commands, agreement} -> src/{raft, files, encoding} -> src/base
#
# lib may also use src/encoding. src/testing, the simulation, may use all of them. Nothing in src uses it.
#
# Prints each line that breaks a rule and fails. `layers.sh --self-test` plants one breach of each rule and sees it found.
set -u
root=${1:-.}

# Which folders of ours each folder may include, besides its own.
allowed() {
  case $1 in
    include/flotilla) echo 'flotilla' ;;
    lib) echo 'flotilla encoding' ;;
    examples) echo 'flotilla' ;;
    src/base) echo 'flotilla base' ;;
    src/encoding) echo 'flotilla base encoding' ;;
    src/files) echo 'flotilla base files' ;;
    src/raft) echo 'flotilla base raft' ;;
    src/agreement) echo 'flotilla base raft agreement' ;;
    src/log) echo 'flotilla base raft files log' ;;
    src/commands) echo 'flotilla base encoding commands' ;;
    src/engine) echo 'flotilla base files engine' ;;
    src/state) echo 'flotilla base encoding raft agreement files commands engine state' ;;
    src/schema) echo 'flotilla base encoding raft files commands engine state schema' ;;
    src/convert) echo 'flotilla base files raft log commands engine state convert' ;;
    src/journal) echo 'flotilla base files engine state journal' ;;
    src/net) echo 'flotilla base raft net' ;;
    src/services) echo 'flotilla base raft agreement engine state net services' ;;
    src/client) echo 'flotilla base encoding files raft commands engine state schema net services client' ;;
    src/datadir) echo 'flotilla base files raft log commands engine state schema journal convert net/wire datadir' ;;
    src/repair) echo 'flotilla base encoding files raft log commands engine state schema journal convert services datadir repair' ;;
    src/member) echo 'flotilla base files raft agreement log commands engine state schema journal net services datadir member' ;;
    src/db) echo 'flotilla base encoding files raft log commands engine state schema journal net services client datadir repair member db' ;;
    src/cli) echo 'flotilla base encoding files raft log commands engine state schema journal convert net client datadir repair db cli' ;;
    src/testing) echo 'flotilla base files raft agreement log commands engine state schema net services datadir member db testing' ;;
  esac
}

# The folders within a layer. Each may include only the ones that follow it here, and the files at the top of the layer
# only if `top` is among them.
declare -A below=(
  [src/member/driver]='' [src/member/feed]='' [src/member/apply]=driver [src/member/report]=driver [src/member/cluster]=driver
  [src/member/storage]='driver apply report' [src/member/leader]='driver apply cluster storage'
  [src/member/requests]='driver apply leader' [src/member/faults]='driver apply report cluster storage leader requests'
  [src/engine/lmdb]='' [src/engine/pairs]=lmdb [src/engine/buffer]='lmdb pairs' [src/engine/runs]='lmdb pairs'
  [src/state/values]='' [src/state/access]=values [src/state/rows]=values [src/state/copies]='values rows'
  [src/state/txn]='values access rows copies' [src/state/earlier]='values access rows txn'
  [src/state/apply]='values access rows copies txn earlier' [src/state/checkpoints]='values rows copies txn'
  [src/schema/declared]='' [src/schema/compatibility]=declared [src/schema/tables]='declared compatibility'
  [src/schema/migration]='declared compatibility tables'
  [lib/sql/values]='' [lib/sql/scans]=values [lib/sql/typing]='values scans' [lib/sql/sqlite]='values scans typing'
  [src/net/wire]='' [src/net/tcp]=wire [src/net/tls]=wire [src/net/links]='wire tls' [src/net/port]='wire tcp tls links'
  [src/cli/common]='' [src/cli/serve]=common [src/cli/online]=common [src/cli/import]=common
  [src/cli/offline]='common online' [src/cli/rows]=common
  [src/db/threads]='' [src/db/open]='' [src/db/tokens]='' [src/db/queries]='top threads tokens'
  [src/db/consumers]='top threads open tokens' [src/db/clients]='top threads tokens queries'
  [lib/http/request]='' [lib/http/exchange]=request [lib/http/openapi]='request exchange' [lib/http/tables]='request exchange'
  [lib/http/calls]='request exchange openapi' [lib/http/cluster]='request exchange' [lib/http/page]='request exchange tables'
  [lib/http/socket]='request exchange calls tables'
  [lib/http/application]='request exchange'
  [lib/redis/resp]='' [lib/redis/keyspace]=resp [lib/redis/table]='resp keyspace' [lib/redis/types]='resp keyspace table'
  [lib/redis/lua]='resp keyspace table types' [lib/redis/shared]='resp keyspace table types'
  [lib/redis/server]='resp keyspace table shared'
)

# Headers that only the named places may include (a path prefix each).
declare -A home=(
  ['lmdb\.h']='src/engine/ src/state/'
  ['boost/(asio|beast)']='src/net/tcp/asio.hpp include/flotilla/asio.hpp examples/web.cpp lib/http/'
  ['boost/']='src/ include/flotilla/asio.hpp examples/web.cpp lib/http/ lib/redis/types/payload.cpp lib/redis/resp/sum.cpp'
  ['http/']='lib/http/'
  ['nlohmann']='src/encoding/'
  ['msgpack']='src/encoding/encoding.cpp'
  ['fmt/']='src/ examples/ lib/'
  ['xxh']='src/ lib/redis/'
  ['lua\.h']='lib/redis/lua/'
  ['sqlite3\.h']='lib/sql/'
  ['CLI/']='src/cli/'
  ['toml']='src/cli/serve/config_file.cpp'
)
# What the pure core must not know: threads, clocks, chance, files, streams.
impure='thread|mutex|shared_mutex|condition_variable|future|atomic|random|chrono|ctime|fstream|iostream|filesystem|unistd\.h|sys/[a-z]+\.h|fcntl\.h|time\.h|pthread\.h'

breaches=0
breach() {
  echo "$1"
  breaches=$((breaches + 1))
}

check() {
  check_threads
  check_writes
  check_inner_folders
  check_messages
  check_releases
  local folder files file line number text target
  for folder in include/flotilla lib examples src/base src/encoding src/files src/raft src/agreement src/log src/commands src/engine src/state src/schema src/convert src/journal src/net src/services src/client src/datadir src/repair src/member src/db src/cli src/testing; do
    [ -d "$root/$folder" ] || continue
    local may
    may=" $(allowed $folder) "
    while IFS=: read -r file number text; do
      file=${file#"$root"/}
      [[ $text =~ [\"\<]([^\"\>]+)[\"\>] ]] || continue
      target=${BASH_REMATCH[1]}
      case $text in
        *'"'*)
          case $target in
            */*)
              local first=${target%%/*}
              if [ -d "$root/src/$first" ] || [ "$first" = flotilla ]; then
                [[ $may == *" $first "* || $may == *" ${target%/*} "* ]] || breach "$file:$number: $folder must not include $target"
              elif [[ $folder != examples && $folder != lib ]]; then
                breach "$file:$number: $target is neither a layer's nor the public header"
              fi
              ;;
            *) [[ $folder = examples || $folder = lib ]] || breach "$file:$number: name the folder: $target" ;;
          esac
          ;;
        *)
          if [[ $folder =~ ^src/(raft|agreement)$ && $target =~ ^($impure)$ ]]; then
            breach "$file:$number: the core is pure; it must not include <$target>"
          fi
          [ -d "$root/src/${target%%/*}" ] && [[ $target == */*.hpp ]] &&
            breach "$file:$number: write \"$target\", with quotes"
          ;;
      esac
      local pattern place at_home
      for pattern in "${!home[@]}"; do
        [[ $target =~ ^$pattern ]] || continue
        at_home=no
        for place in ${home[$pattern]}; do [[ $file == "$place"* ]] && at_home=yes; done
        [ $at_home = yes ] || breach "$file:$number: <$target> belongs to ${home[$pattern]} only"
      done
    done < <(grep -rnE --include='*.hpp' --include='*.cpp' '^[[:space:]]*#[[:space:]]*include' "$root/$folder")
  done
}

check_inner_folders() {
  local folder layer file number target
  for folder in "${!below[@]}"; do
    [ -d "$root/$folder" ] || continue
    layer=${folder#*/} && layer=${layer%/*}
    while IFS=: read -r file number target; do
      target=${target#*\""$layer"/}
      [[ $target != */* && " ${below[$folder]} " == *" top "* ]] ||
        [[ " ${below[$folder]} ${folder##*/} " == *" ${target%%/*} "* ]] ||
        breach "${file#"$root"/}:$number: $folder must not include $layer/$target"
    done < <(grep -rnoE "^#include \"$layer/[^\"]+" "$root/$folder")
  done
}

# Messages may change at any time, and may quote anything.
check_messages() {
  local place
  while IFS= read -r place; do
    breach "${place#"$root"/}: ask cause_of() instead of searching a message"
  done < <(grep -rnE --include='*.[ch]pp' --exclude=cause.hpp 'message\(\)\.(r?find|starts_with|contains)' "$root"/{include,lib,src} |
    cut -d : -f 1,2)
}

# Code elsewhere asks state::EntryRules what to do, and never which release has written something.
check_releases() {
  local place names='\w_(0_1|1_[0-9x])\b|(release|version) 1\.[0-9]|FLOTILLA_VERSION *[<>]|rules_version *([<>!=]=|[<>])|has_strict_wrapper'
  local homes='^(src/(convert|state/earlier)/|src/raft/entry.hpp|src/state/values/payload\.|include/flotilla/rules_of_0_1)'
  while IFS= read -r place; do
    breach "$place: what concerns an earlier release belongs to src/state/earlier or src/convert"
  done < <(cd "$root" && grep -rnE --include='*.[ch]pp' "^([^/]|/[^/])*($names)" include lib src | cut -d : -f 1,2 | grep -vE "$homes")
}

# LMDB's own writes can fail on a sound database (src/engine/lmdb/writes.hpp).
check_writes() {
  local line
  while IFS= read -r line; do
    breach "${line#"$root"/}: write through state::TableWriter"
  done < <(grep -rnoE --exclude=writes.cpp --exclude=changed_pages.cpp '\bmdb_(cursor_)?(put|del)\(' "$root/src")
}

check_threads() {
  local place starts='std::(jthread|async)\b|std::thread\b([^:]|$)|pthread_create|asio::(thread_pool|thread)\b'
  while IFS= read -r place; do
    breach "${place#"$root"/}: start threads with flotilla/detail/thread.hpp"
  done < <(grep -rnE --include='*.[ch]pp' --exclude=thread.cpp "^[^/]*($starts)" "$root"/{include,lib,src} | cut -d : -f 1,2)
}

self_test() {
  # Global: the trap outlives this function.
  scratch=$(mktemp -d) || exit 1
  trap 'rm -rf "$scratch"' EXIT
  mkdir -p "$scratch"/{include/flotilla,lib,src/{base,encoding,db/{threads,queries},files,raft,agreement,log,commands,engine,state,schema,net,services,datadir,repair,member/{driver,leader}}}
  local -a planted=(
    'src/base/a.hpp|#include "raft/core.hpp"'
    'src/raft/a.cpp|#include "log/log.hpp"'
    'src/raft/b.cpp|#include <thread>'
    'src/agreement/a.cpp|#include <chrono>'
    'src/log/a.hpp|#include "state/store.hpp"'
    'src/net/a.cpp|#include <lmdb.h>'
    'src/net/b.cpp|#include <boost/asio.hpp>'
    'src/files/a.hpp|#include "raft/entry.hpp"'
    'src/services/a.cpp|#include "member/node.hpp"'
    'src/engine/a.cpp|#include "state/store.hpp"'
    'src/state/d.cpp|#include "schema/program.hpp"'
    'src/base/b.cpp|#include "commands/declarations.hpp"'
    'src/state/a.cpp|#include "member/node.hpp"'
    'src/state/b.cpp|mdb_put(txn, dbi, &key, &value, 0);'
    'src/member/a.cpp|#include "a.hpp"'
    'include/flotilla/a.hpp|#include "base/bytes.hpp"'
    'include/flotilla/b.hpp|#include <fmt/format.h>'
    'src/member/b.cpp|#include "repair/doctor.hpp"'
    'src/member/driver/a.cpp|#include "member/leader/timers.hpp"'
    'src/member/leader/a.cpp|#include "member/assembly.hpp"'
    'src/datadir/a.cpp|#include "net/links/link.hpp"'
    'src/encoding/a.cpp|#include "state/store.hpp"'
    'src/db/threads/a.cpp|#include "db/db_impl.hpp"'
    'src/db/queries/a.cpp|#include "db/clients/client_flow.hpp"'
    'lib/d.cpp|#include "http/request/text.hpp"'
    'lib/c.cpp|return error.message().find("is full") != npos;'
    'src/state/c.cpp|if (entry.rules_version == 0) return;'
    'src/db/a.cpp|if (voters.all_run_1_3()) return;'
    'lib/e.cpp|return fail("this needs release 1.2");'
    'lib/a.cpp|#include "state/store.hpp"'
    'lib/b.cpp|std::thread([] {}).detach();'
    'src/net/c.cpp|auto result = std::async(work);'
  )
  local one missed=0
  for one in "${planted[@]}"; do
    echo "${one#*|}" >"$scratch/${one%%|*}"
    root=$scratch breaches=0
    check >/dev/null
    [ $breaches -ge 1 ] || { echo "not found: $one"; missed=$((missed + 1)); }
    rm "$scratch/${one%%|*}"
  done
  echo '#include "raft/entry.hpp"' >"$scratch/src/log/good.hpp"
  breaches=0
  check
  [ $breaches -eq 0 ] && [ $missed -eq 0 ]
}

if [ "$root" = --self-test ]; then
  self_test && echo "each of the rules finds its breach"
  exit
fi
check
[ $breaches -eq 0 ] && echo "includes point downward" || { echo "$breaches breaches of the layout (see ARCHITECTURE.md, "Folders")"; exit 1; }
