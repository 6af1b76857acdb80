// The options of `serve` that set one field of Options each: --set, and the flags that are short for it.
#pragma once

#include <string>
#include <vector>

#include "cli/common/verb.hpp"
#include "flotilla/options.hpp"

namespace flotilla::cli {

class Settings {
 public:
  /// The options refer to this object, and refuse a wrong value while they are read.
  void add_to(CLI::App& verb);
  /// What follows comes from the configuration file, and yields to the command line.
  void begin_file() { is_in_file_ = true; }
  /// Returns a warning for each setting that has no effect, unless the command line has overridden the file.
  std::vector<std::string> apply(Options& options) const;

 private:
  struct Setting {
    std::string name;
    std::string value;
    bool is_in_file;
    bool is_flag;
  };
  void take(const std::string& option, const std::string& name, const std::string& value);

  std::vector<Setting> all_;
  bool is_in_file_ = false;
};

}  // namespace flotilla::cli
