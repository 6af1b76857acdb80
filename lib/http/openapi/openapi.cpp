#include "http/openapi/openapi.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "flotilla/model/function_json.hpp"
#include "http/openapi/openapi_text.hpp"
#include "http/openapi/type_schema.hpp"

namespace flotilla::http {
namespace {

std::string percent_encode(std::string_view text) {
  std::string encoded;
  for (const char byte : text) {
    const bool plain = (byte >= '0' && byte <= '9') || (byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') ||
                       std::string_view("-._~").find(byte) != std::string_view::npos;
    encoded += plain ? std::string(1, byte) : fmt::format("%{:02X}", static_cast<unsigned char>(byte));
  }
  return encoded;
}

Json parameter_references(std::initializer_list<std::string_view> names) {
  Json list = Json::array();
  for (const std::string_view name : names) list.push_back(reference_to("parameters", name));
  return list;
}

Json& body_schema(Json& operation) {
  return operation["requestBody"]["content"]["application/json"]["schema"];
}

Json& answer_schema_of(Json& operation) {
  return operation["responses"]["200"]["content"]["application/json"]["schema"];
}

Json refusal_response(std::string_view description) {
  Json response = reference_to("responses", "Error");
  response["description"] = description;
  return response;
}

/// Removes the streaming content types from a response. A client generator types a response as the union of all its
/// content types, so callers would otherwise have to rule out the streams in their code.
void leave_out_streams(Json& operation, std::string_view description) {
  Json& answer = operation["responses"]["200"];
  answer["description"] = description;
  answer["content"].erase("text/event-stream");
  answer["content"].erase("application/x-ndjson");
}

/// Removes the paths, or the operations of one path, for which the caller lacks the permission.
void leave_out_refused(Json& parts, const AllowedApi& api) {
  for (auto part = parts.begin(); part != parts.end();) {
    const std::string right = part->is_object() ? part->value("x-right", "") : "";
    const bool lacks = (right == "administer" && !api.may_administer) || (right == "monitor" && !api.may_monitor) ||
                       (right == "sql" && !api.may_run_sql);
    part = lacks ? parts.erase(part) : std::next(part);
  }
}

class OpenApi {
 public:
  explicit OpenApi(const AllowedApi& api) : document_(Json::parse(openapi_text)), paths_(document_["paths"]) {
    leave_out_refused(paths_, api);
    for (Json& path : paths_) {
      leave_out_refused(path, api);
      for (Json& operation : path) {
        if (!operation.contains("responses") || operation.contains("security")) continue;
        operation["responses"]["401"] = refusal_response("The token is missing, unknown, revoked or expired.");
        operation["responses"]["403"] = refusal_response("The token lacks a right, or the origin is not accepted.");
      }
    }
    for (const model::Function& query : api.functions.queries) add_query(query);
  }

  std::string text() const { return document_.dump(2, ' ', false, Json::error_handler_t::replace) + "\n"; }

  void add_command(const model::Function& command) {
    Json& post = copy_operation("/commands/{name}", "/commands/" + percent_encode(command.name), "post",
                                "command_" + command.name, fmt::format("Runs the command {}.", command.name));
    post["parameters"] = parameter_references({"idempotency_key"});
    if (command.answers_yes_or_no()) answer_schema_of(post)["properties"]["result"] = {{"type", "boolean"}};
    if (command.is_typed) add_types(post, command, "command_");
  }

  void add_table(const model::RecordedTable& table) {
    const Json described = Json::parse(table.description());
    const Json types = described.value("meanings", described);
    const std::string owner = "table_" + table.name();
    Json row = document_["components"]["schemas"]["TypedRow"];
    row.erase("description");
    row["properties"]["key"] = schema_of_type(types["key"], owner);
    Json& value = row["properties"]["value"] = schema_of_type(types["row"], owner);
    if (const Json& previous = types["previous_row"]; previous.is_string())
      value = any_of_schemas({value, schema_of_type(previous, owner)});
    row["required"].push_back("value");
    row = add_component(document_, owner + "_row", std::move(row));

    const std::string path = "/tables/" + percent_encode(table.name());
    Json& list = copy_operation("/tables/{table}", path, "get", "list_table_" + table.name(),
                                fmt::format("Returns rows of the table {}.", table.name()));
    list["parameters"] = parameter_references(
        {"always_typed", "consistency", "typed_key", "from", "to", "limit", "reverse", "next", "page"});
    if (table.has_text_keys()) list["parameters"].push_back(reference_to("parameters", "prefix"));
    Json index = document_["components"]["parameters"]["index"];
    for (const Json& one : described["indexes"]) {
      if (one["ready"] == true) index["schema"]["enum"].push_back(one["name"]);
    }
    if (index["schema"].contains("enum")) list["parameters"].push_back(std::move(index));
    answer_schema_of(list)["properties"]["rows"]["items"] = row;
    leave_out_streams(list, "A page of rows.");

    Json& get = copy_operation("/tables/{table}/{key}", path + "/{key}", "get", "get_row_" + table.name(),
                               fmt::format("Returns a row of the table {}.", table.name()));
    get["parameters"] = parameter_references({"key", "always_typed", "consistency"});
    get["responses"].erase("304");
    get["responses"]["200"]["content"].erase("application/octet-stream");
    answer_schema_of(get) = row;
  }

 private:
  Json schema_of_type(const std::string& type, const std::string& owner) { return type_schema(document_, type, owner); }

  Json& copy_operation(const char* general, const std::string& path, const char* method, std::string id,
                       std::string summary) {
    Json& operation = paths_[path][method] = paths_[general][method];
    operation["operationId"] = std::move(id);
    operation["summary"] = std::move(summary);
    return operation;
  }

  static Json named_arguments_schema(const model::Function& function, const Json& parameters) {
    Json schema{{"type", "object"}, {"additionalProperties", false}};
    for (std::size_t at = 0; at < parameters.size(); ++at) {
      schema["properties"][function.parameter_names[at]] = parameters[at];
      if (!function.parameters[at].starts_with("optional(")) schema["required"].push_back(function.parameter_names[at]);
    }
    return schema;
  }

  void add_types(Json& post, const model::Function& function, const std::string& prefix) {
    const std::string owner = prefix + function.name;
    if (!function.signature.empty()) post["x-flotilla-signature"] = function.signature;
    Json parameters = Json::array();
    for (const std::string& type : function.noted_parameters())
      parameters.push_back(type_schema(document_, type, owner));
    post["requestBody"]["required"] = !parameters.empty();
    body_schema(post) = detail::takes_one_structure(function)
                            ? any_of_schemas({parameters[0], tuple_schema(parameters)})
                        : function.parameter_names.empty()
                            ? tuple_schema(parameters)
                            : any_of_schemas({named_arguments_schema(function, parameters), tuple_schema(parameters)});
    answer_schema_of(post)["properties"]["result"] =
        function.result.empty() ? Json{{"type", "null"}} : schema_of_type(function.noted_result(), owner);
  }

  void add_query(const model::Function& query) {
    const std::string path = "/queries/" + percent_encode(query.name);
    Json& post = copy_operation("/queries/{name}", path, "post", "query_" + query.name,
                                fmt::format("Runs the query {}.", query.name));
    Json& get = copy_operation("/queries/{name}", path, "get", "get_query_" + query.name,
                               fmt::format("Runs the query {}, or follows its result.", query.name));
    answer_schema_of(post)["properties"]["result"] = reference_to("schemas", "Text");
    if (query.is_typed) add_types(post, query, "query_");
    get["responses"] = post["responses"];
    post["parameters"] = parameter_references({"consistency"});
    leave_out_streams(post, "The result.");
    if (query.parameters.empty()) return;
    Json args = document_["components"]["parameters"]["args"];
    args["required"] = true;
    args["content"]["application/json"]["schema"] = body_schema(post);
    std::replace(get["parameters"].begin(), get["parameters"].end(), reference_to("parameters", "args"), args);
  }

  Json document_;
  Json& paths_;
};

}  // namespace

std::string openapi_document(const AllowedApi& api) {
  OpenApi document(api);
  for (const model::Function& command : api.functions.commands) document.add_command(command);
  for (const model::RecordedTable& table : api.tables) document.add_table(table);
  return document.text();
}

}  // namespace flotilla::http
