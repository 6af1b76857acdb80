// Reads a command line of pairs such as `--seconds 10`. Its functions throw std::invalid_argument.
#pragma once

#include <charconv>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "rows.hpp"

namespace tpcc {

class Flags {
 public:
  Flags(int count, char** words) {
    for (int at = 1; at < count; at += 2) {
      if (at + 1 == count) throw std::invalid_argument(std::string(words[at]) + " is no flag with a value");
      values_[words[at]].emplace_back(words[at + 1]);
    }
  }

  std::vector<std::string> texts(const std::string& name) {
    auto found = values_.extract(name);
    return found ? found.mapped() : std::vector<std::string>();
  }
  std::string text(const std::string& name, const std::string& otherwise = {}) {
    const std::vector<std::string> all = texts(name);
    return all.empty() ? otherwise : all.back();
  }
  int number(const std::string& name, int otherwise, int least = 1, int most = 100'000'000) {
    const std::string digits = text(name, std::to_string(otherwise));
    const char* const end = digits.data() + digits.size();
    int value = 0;
    const auto read = std::from_chars(digits.data(), end, value);
    if (read.ec == std::errc() && read.ptr == end && value >= least && value <= most) return value;
    throw std::invalid_argument(name + " takes a number from " + std::to_string(least) + " to " + std::to_string(most));
  }
  Scale scale() {
    const Scale usual;
    return {number("--warehouses", usual.warehouses, 1, 10'000), number("--items", usual.items),
            number("--customers", usual.customers, 1, 30'000)};
  }
  /// Refuses the flags that no call has asked for.
  void expect_no_more() const {
    if (!values_.empty()) throw std::invalid_argument("there is no flag " + values_.begin()->first);
  }

 private:
  std::map<std::string, std::vector<std::string>> values_;
};

}  // namespace tpcc
