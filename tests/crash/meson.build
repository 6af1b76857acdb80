# Makes images of power losses from recorded writes, and recovers each image in a process of its own. It covers all
# files of a member; tests/log/crash_test.cpp does the same in memory for the log alone.
recorder_lib = static_library('recorder', 'recorder.cpp',
  override_options: 'unity=off',  # it defines functions of the system
  dependencies: common_dep, include_directories: include_directories('.'))
crash = executable('crash', 'campaign.cpp', 'disk.cpp', 'history.cpp', 'images.cpp', 'judge.cpp', 'lmdb_file.cpp', 'main.cpp', 'member.cpp',
  'journal_judge.cpp', 'model.cpp', 'recording.cpp', 'workload.cpp',
  link_whole: recorder_lib, dependencies: [db_dep, xxhash_dep], include_directories: include_directories('.', '..'))
test('crash', crash, args: ['--images', '400', '--jobs', '2'], suite: 'crash', timeout: 120, priority: 1)
