// What `flotilla doctor` prints.
//
// With --json, it prints one object with all of these names. A value that is not known is null. Later versions may add
// names, but never give one another meaning.
//
//   directory     the argument of the command
//   sound         true if there are no problems, also in `indexes`, `start` does not say that the member stops, and
//                 `ended_runs` of `unfinished` is below 2
//   live          null, or {process}: this process has the directory open. Then log is null, start is empty, and
//                 content describes the newest transaction, without pages and hash
//   locked        true if data/LOCK was held during the examination, so that no member could start
//   identity      {cluster_id, node_id, incarnation}; cluster_id is null if the member belongs to no cluster yet
//   segments      [{name, bytes, first_block}], oldest first; first_block is the number of the first block, or null
//   log           {first_index, last_index, last_term, term, vote, commit_index, blocks, torn_tail}; vote is a node id
//                 or null, blocks the number of the newest block, torn_tail null or {segment, offset}
//   database      "state.N"
//   leftovers     [name]: files of interrupted changes, which a start usually removes
//   checkpoint    {index, term, transaction, installed}
//   content       {index, term, transaction, format, members, tables, pages, hash}, all as of the checkpoint
//                 format: that of the database; 1 for version 0.1.0
//                 members: [{node_id, address, voter}]
//                 tables: [{name, kind, pairs}], kind is "plain" or "sorted_duplicates"
//                 pages: {bytes, used, free}
//                 hash: the same on all members with the same content at the same index
//   misfit        why this program's tables cannot use the database, or null. If it is set, `sound` is false
//   indexes       [{name, with_functions, problem}]: those that were compared with their rows. with_functions is false if
//                 this program could not compute their keys; problem is null or a text
//   start         [text]: what a start would do
//   unfinished    null, or {entry, index, command, ended_runs}: a command that has begun and has not returned. entry is
//                 its id for `flotilla skip`. ended_runs counts the runs of the member that have ended in it; for a
//                 live member it is 0, and the command is the one that runs at this moment
//   problems      [{part, code, message}]: why a start would fail; part is "directory", "identity", "log", "checkpoint",
//                 "database" or "recovery", code the number of a flotilla::Errc
// report.hpp says how ids and strings are written.
#pragma once

#include <string>

#include "repair/doctor.hpp"

namespace flotilla::cli {

std::string doctor_text(const repair::Examination& examination);
std::string doctor_json(const repair::Examination& examination);

}  // namespace flotilla::cli
