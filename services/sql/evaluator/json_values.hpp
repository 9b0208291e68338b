// The expressions that build and change JSON. Their results are members, whose objects and arrays are json_tree values.
//
// JSON's null is NULL, as it is in a field. docs/reference/sql.md
#pragma once

#include "services/sql/evaluator/expression.hpp"

namespace pessoa::sql {

// For expression::described, where the statement itself makes a value JSON, as a cast or json_build_object does.
// A string constant beside such a value is JSON too, and || joins it as JSON.
std::shared_ptr<const types::data_type> json_type();
bool is_json(const expression& of);
// Whether it is described as a list, a map, a record or an array of PostgreSQL.
bool is_json_tree(const expression& of);
// Whether it is a member, and no description rules out an object or an array.
bool may_be_json_tree(const expression& of);

// Whether it is an array of PostgreSQL, of array_agg or of ARRAY[...], whose subscripts count from 1.
bool is_array(const expression& of);
// For expression::described of such an array. `element` may be null.
std::shared_ptr<const types::data_type> array_type_of(const types::data_type* element);

// Gives `out` members which tell that it has the parts of the operands, also if it is their text.
expression with_parts_of(const expressions& operands, expression out);
// Adds to `built`, the members of an object or an array that the statement builds, that it has this part.
void note_part(member_uses& built, path_step step, const expression& part);

// to_json: values for append_json(), so that a described decimal is a number, and a time has the form of RFC 3339.
expression to_json(expression of, const expression_compiler& compiler);
// ::json, or ::jsonb if it `sorts`: text is parsed.
expression cast_to_json(expression of, bool sorts, const expression_compiler& compiler);
// If one of them is_json(), the string constants among them become JSON. Returns whether one is.
// Beside a list that is an array of PostgreSQL, '{a,b}' becomes such a list.
bool fit_json_constants(expressions& operands, const expression_compiler& compiler);
// Beside one that may_be_json_tree(), a string constant that is a JSON object or array becomes that.
void fit_json_alternatives(expressions& alternatives, const expression_compiler& compiler);

// Between commas. "array" is ARRAY[...].
inline constexpr std::string_view json_functions =
    ",json_build_object,jsonb_build_object,json_build_array,jsonb_build_array,to_json,to_jsonb,array,";
expression compile_json_function(const syntax& node, expressions arguments,
                                 const expression_compiler& compiler);
// Requires: one of them is_array(), and none is a string constant.
expression compile_array_concatenation(const syntax& node, const expressions& arguments,
                                       const expression_compiler& compiler);
// || on JSON. None if the operands are joined as text.
std::optional<expression> compile_json_concatenation(const syntax& node, const expressions& arguments,
                                                     const expression_compiler& compiler);
// - on JSON.
expression compile_removal(expressions arguments, const expression_compiler& compiler);
// tags[1], as resolve_subscripts() leaves it.
expression compile_subscripts(const syntax& node, expressions arguments, const expression_compiler& compiler);

// Of a JSON array, or of a string that has one or PostgreSQL's text for an array. Inner arrays are flattened, as
// PostgreSQL's ANY and unnest do. Throws data_error for another value. `element` is element_type_of() the list.
// Requires: not NULL.
values list_elements(const value& list, const types::data_type* element);
// For expression::described of those; null if the list has no description.
std::shared_ptr<const types::data_type> element_type_of(const expression& list);

} // namespace pessoa::sql
