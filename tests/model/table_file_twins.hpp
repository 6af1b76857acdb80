// What table_file_twins.py generates: random table files, each with the same tables in C++.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "flotilla/model.hpp"
#include "flotilla/model/blob.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/folded.hpp"
#include "flotilla/model/uuid.hpp"

namespace flotilla::model_test::twins {

enum class State : std::uint8_t { open, paid, sent };

struct Version {
  std::string file;
  Commands cpp;
};
struct Schema {
  Version first;
  Version edited;
};
std::vector<Schema> schemas();

template <class Table>
Commands twin(const Table& table) {
  return model::correctable(table).add(table);
}

}  // namespace flotilla::model_test::twins
