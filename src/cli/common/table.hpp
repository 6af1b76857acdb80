// Text in columns, for people.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace flotilla::cli {

class Table {
 public:
  struct Column {
    std::string name;
    bool is_number = false;  ///< aligned to the right
  };
  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}

  void add(std::vector<std::string> row) { rows_.push_back(std::move(row)); }
  bool empty() const { return rows_.empty(); }
  /// Each line begins with `indent`.
  std::string text(std::string_view indent = "") const {
    std::vector<std::string> names;
    for (const Column& column : columns_) names.push_back(column.name);
    std::string text = line(names, indent);
    for (const auto& row : rows_) text += line(row, indent);
    return text;
  }

 private:
  std::size_t width(std::size_t column) const {
    std::size_t width = columns_[column].name.size();
    for (const auto& row : rows_) width = std::max(width, row[column].size());
    return width;
  }
  std::string line(const std::vector<std::string>& cells, std::string_view indent) const {
    std::string line(indent);
    for (std::size_t i = 0; i < cells.size(); ++i) {
      if (i > 0) line += "  ";
      line +=
          columns_[i].is_number ? fmt::format("{:>{}}", cells[i], width(i)) : fmt::format("{:<{}}", cells[i], width(i));
    }
    line.erase(line.find_last_not_of(' ') + 1);
    return line + "\n";
  }

  std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;
};

}  // namespace flotilla::cli
