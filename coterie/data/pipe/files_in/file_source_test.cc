// Files as people save them give the rows of a clean file, or a message that names the cause.
#include "coterie/data/pipe/files_in/file_source.h"

#include <fstream>

#include <gmock/gmock.h>

namespace coterie::pipe {
namespace {

using ::testing::HasSubstr;
using namespace std::string_literals;

std::string saved_file(const std::string& name, const std::string& content) {
  const std::string path = ::testing::TempDir() + name;
  std::ofstream(path, std::ios::binary) << content;
  return path;
}

// One line for each row, then one for each rejected row; or the error.
std::string rows_from(const FileOptions& options, std::string* position = nullptr) {
  const Result<OpenedFiles> opened = open_file_source(options);
  if (!opened) return opened.error().message;
  if (const auto found = opened->source->seek(position ? *position : ""); !found)
    return found.error().message;
  std::string rows, rejected;
  for (bool is_last = false; !is_last;) {
    const Result<Batch> batch = opened->source->read({});
    if (!batch) return batch.error().message;
    for (const Record& record : batch->records) rows += record.value + '\n';
    for (const Rejected& one : batch->rejected)
      rejected += one.origin.substr(one.origin.rfind(':') + 1) + ": " + one.reason + '\n';
    if (position) *position = batch->position;
    is_last = batch->is_last;
  }
  return rows + rejected;
}

std::string csv_rows(const std::string& content, CsvOptions csv = {}, std::string encoding = "") {
  return rows_from({.paths = {saved_file("t.csv", content)},
                    .encoding = std::move(encoding),
                    .csv = std::move(csv)});
}

std::string json_rows(const std::string& content) {
  return rows_from({.paths = {saved_file("t.jsonl", content)}});
}

std::string latin1_as_utf16(const std::string& text, bool big_endian) {
  std::string wide = big_endian ? "\xfe\xff" : "\xff\xfe";
  for (const char byte : text) wide += big_endian ? "\0"s + byte : byte + "\0"s;
  return wide;
}

TEST(CsvFile, EveryWayToSaveItGivesTheSameRows) {
  const std::string clean = R"({"name":"Zoë","zip":"007","price":1234.5}
{"name":"a\n\"b\"","zip":null,"price":2}
)";
  const std::string rest = "\"a\n\"\"b\"\"\",,2\n";
  const std::string latin1 = "name,zip,price\nZo\xeb,007,1234.5\n" + rest;
  for (const std::string& content : {
           "name,zip,price\nZoë,007,1234.5\n" + rest,
           latin1_as_utf16(latin1, false),
           latin1_as_utf16(latin1, true),
           "\xef\xbb\xbfname,zip,price\r\nZoë,007,1234.5\r\n\"a\r\n\"\"b\"\"\",,2"s,
           "name|zip|price\rZoë|007|1234.5\r\"a\r\"\"b\"\"\"||2\r"s,
           "name\tzip\tprice\nZoë\t007\t1,234.5\n\"a\n\"\"b\"\"\"\t\t2\n"s,
           "sep=;\nname;zip;price\nZoë;007;1.234,5\n\"a\n\"\"b\"\"\";;2\n"s,
           "Prices;;\n;;\nname;zip;price\nZoë;007;1\u00a0234,5\n\"a\n\"\"b\"\"\";\"\";2\n;;\n"s,
           "Prices\nExported,today\n\nname,zip,price\n \nZoë,007,1234.5\n" + rest + "\n\n",
           "name , zip, \"price\",\n Zoë , \"007\" , 1234.5,\n" + rest,
       }) {
    EXPECT_EQ(csv_rows(content), clean) << content;
  }
  EXPECT_EQ(csv_rows(latin1, {}, "ISO-8859-15"), clean);
  EXPECT_EQ(csv_rows(latin1_as_utf16(latin1, false).substr(2), {}, "utf-16le"), clean);
}

TEST(CsvFile, AColumnIsDecidedByAllItsCells) {
  const auto second = [](const std::string& first, const std::string& cell, CsvOptions csv = {}) {
    const std::string rows = csv_rows("k\tv\nx\t" + first + "\ny\t" + cell + "\n", std::move(csv));
    return rows.substr(rows.rfind(':') + 1, rows.size() - rows.rfind(':') - 3);
  };
  EXPECT_EQ(second("007", "12"), R"("12")");
  EXPECT_EQ(second("+4930123", "12"), R"("12")");
  EXPECT_EQ(second("1234567890123456789", "12"), R"("12")");
  EXPECT_EQ(second("1", "123 456 789"), R"("123 456 789")");
  EXPECT_EQ(second("1", "12E45"), R"("12E45")");
  EXPECT_EQ(second("192.168.100.200", "192.168.100.201"), R"("192.168.100.201")");
  EXPECT_EQ(second("10.0.0.1", "192.168.100.201", {.decimal_mark = ','}), R"("192.168.100.201")");
  EXPECT_EQ(second("0,5", "1.000.000.000"), "1000000000");
  EXPECT_EQ(second("1", "1.234"), "1.234");
  EXPECT_EQ(second("0,5", "1.234"), "1234");
  EXPECT_EQ(second("0.5", "1,234"), "1234");
  EXPECT_EQ(second("1", "1,234", {.decimal_mark = ','}), "1.234");
  EXPECT_EQ(second("n/a", "-1.234,5"), R"("-1.234,5")");
  EXPECT_EQ(second("n/a", "-1.234,5", {.nulls = {"n/a"}}), "-1234.5");
  EXPECT_EQ(second("n/a", "1,234"), R"("1,234")");
  EXPECT_EQ(second("104", "101,102,103"), R"("101,102,103")");
  EXPECT_EQ(second("104", "101,102,103", {.decimal_mark = '.'}), "101102103");
  EXPECT_EQ(second("1.5", "2,5", {.decimal_mark = ','}), R"("2,5")");
  EXPECT_EQ(second("1.1", "1.10", {.key_column = "v"}), R"("1.10")");
  EXPECT_EQ(second("1", " 1,5", {.text_columns = {"v"}}), R"(" 1,5")");
  EXPECT_EQ(second("false", "TRUE"), "true");
  EXPECT_EQ(second("31/01/2024", "01/02/2024"), R"("2024-02-01")");
  EXPECT_EQ(second("1/31/2024", "1/2/2024"), R"("2024-01-02")");
  EXPECT_EQ(second("03/04/2024", "01/02/2024"), R"("01/02/2024")");
  EXPECT_EQ(second("03/04/2024", "01/02/2024", {.dates = DateOrder::day_first}), R"("2024-02-01")");
  EXPECT_EQ(second("2024-02-30", "2024/1/2"), R"("2024/1/2")");
}

TEST(CsvFile, WhatIsAmbiguousOrBrokenIsRefusedWithItsCause) {
  const std::pair<std::string, std::string> cases[] = {
      {" \n", "the file is empty"},
      {"PK\x03\x04...", ".xlsx"},
      {"\xd0\xcf\x11\xe0...", ".xls"},
      {"a;b\nx;1.234\n", "line 2: 1.234 may have"},
      {"a,b\nx,\"1,234\"\n", "--decimal"},
      {"a;b\nx;1.5\ny;1,5\n", "line 2 has 1.5 and line 3 has 1,5"},
      {"a;b,c\nx;y,z\n", "--separator"},
      {"1,Ann\n2,Bob\n", "'1' looks like a value"},
      {"name\nSmith, John\nDoe, Jane\n", "--header-line"},
      {"a,b\nkg,m\n1,2\n3,4\n", "--data-line 3"},
      {"a,b\n,m\nx,2\ny,4\n", "--data-line 3"},
      {"a,b\nx,1,5\ny,2,5\n", "line 2: the row has 3 cells"},
      {"a,b\nx,y\nx,\"open\nx,y\n", "line 3: a quote is never closed"},
      {"a,b\nx,\"open\nx,\"y\"\n", "line 2: a quote is never closed"},
      {"a,b\nü,1\n\xfc,2\n", "line 3, column 1"},
      {"a,b\n\xfc,2\n", "--encoding"},
      {"a\0,\0b\0\n\0"s, "--encoding"},
  };
  for (const auto& [content, cause] : cases) EXPECT_THAT(csv_rows(content), HasSubstr(cause));
  EXPECT_THAT(csv_rows("a\nx\n\xff\n", {}, "ascii"), HasSubstr("line 3, column 1: the byte 0xff"));
  EXPECT_THAT(csv_rows("a\n", {}, "klingon"), HasSubstr("'klingon' is unknown"));
  EXPECT_THAT(csv_rows("name\n", {.text_columns = {"nmae"}}), HasSubstr("did you mean 'name'"));
  EXPECT_THAT(rows_from({.paths = {::testing::TempDir()}}), HasSubstr("folder"));
}

TEST(CsvFile, BadRowsAreSetAside) {
  EXPECT_EQ(csv_rows("a,b\nx,5\" disk\nx\nx,y,z\n\"x\"y,z\na,b\n\xff,y\n", {}, "utf-8"),
            R"({"a":"x","b":"5\" disk"}
3: the row has only 1 of 2 cells (see --short-rows)
4: the row has 3 cells, but the header has 2
5: text follows a closing quote; a quote inside a quoted cell must be doubled (see --quote none and --escape)
6: the row repeats the header
7: the row is not UTF-8
)");
  EXPECT_EQ(csv_rows("a,b\nx\n", {.pads_short_rows = true}), "{\"a\":\"x\",\"b\":null}\n");
}

TEST(CsvFile, EveryColumnGetsItsOwnName) {
  EXPECT_EQ(csv_rows("a,,a,a_3,\n1,2,3,4,\n"), "{\"a\":1,\"column_2\":2,\"a_3_\":3,\"a_3\":4}\n");
  EXPECT_EQ(csv_rows("title\n1,2\n", {.data_line = 2, .names = {"a", "b"}}), "{\"a\":1,\"b\":2}\n");
  EXPECT_EQ(csv_rows("2023,2024\n1,2\n", {.header_line = 1}), "{\"2023\":1,\"2024\":2}\n");
}

TEST(CsvFile, AHeaderIsNotTakenForATitle) {
  EXPECT_EQ(csv_rows("#a,b\nx,y\n"), "{\"#a\":\"x\",\"b\":\"y\"}\n");
  for (const std::string rows : {"x, y\nz, 1\n", "x,NA\nz,1\n", "x,\nz,1\n", "x,y\nz,w\n", "x,1\n"})
    EXPECT_THAT(csv_rows("a, b\n" + rows), HasSubstr(R"({"a":"x")"));
  EXPECT_THAT(csv_rows("Ann,2001,2004\nTim,1990,1999\n"), HasSubstr("looks like a value"));
}

TEST(CsvFile, ARowIsSplitAlikeWhereverTheWindowEnds) {
  const std::string_view text = "a\\,\\\nb,'c\\'\n''d\\\\',e\\\\\n";
  const CsvDialect dialect{',', '\'', CsvEscapes::backslash};
  CsvRow row;
  for (size_t size = 0; size < text.size(); ++size) {
    split_csv_row(text.substr(0, size), false, dialect, row);
    EXPECT_EQ(row.bytes, 0u) << size;
  }
  split_csv_row(text, false, dialect, row);
  std::string cells, scratch;
  for (const CsvCell& cell : row.cells)
    cells.append(cell.unquoted(cell.written, dialect, scratch)) += '|';
  EXPECT_EQ(cells, "a,\nb|c'\n'd\\|e\\|");
}

TEST(JsonLinesFile, OnlyObjectsPass) {
  EXPECT_EQ(
      json_rows("\xef\xbb\xbf{\"a\":1.10}\r\n\r\n7\r\n{\"a\":NaN}\r\n{\"a\":\"\xff\"}\r\n {}"),
      R"({"a":1.10}
{}
3: the line is not a JSON object
4: the line is not valid JSON, which has no NaN or Infinity
5: the line is not UTF-8 (see --encoding)
)");
  EXPECT_EQ(json_rows(latin1_as_utf16("{\"a\":\"\xeb\"}", false)), "{\"a\":\"ë\"}\n");
  EXPECT_THAT(json_rows("{\0}\0\n\0"s), HasSubstr("--encoding"));
  EXPECT_THAT(json_rows("[\n{\"a\":1},\n{\"a\":2}\n]\n"), HasSubstr("JSON array"));
  EXPECT_THAT(json_rows("{\n  \"a\": 1\n}\n"), HasSubstr("spans several lines"));
}

TEST(FileSource, ContinuesOnlyAfterTheSameText) {
  const FileOptions options{.paths = {::testing::TempDir() + "part [[]*].csv"}};
  saved_file("part [1].csv", "n\n1\n");
  saved_file("part [2].csv", "n\n2");
  std::string position;
  EXPECT_EQ(rows_from(options, &position), "{\"n\":1}\n{\"n\":2}\n");
  saved_file("part [2].csv", "n\n25\n");
  EXPECT_THAT(rows_from(options, &position), HasSubstr("not the text"));
  saved_file("part [2].csv", "n\r\n2\r\n3\r\n");
  saved_file("part [3].csv", "");
  saved_file("part [4].csv", "m\n4\n");
  EXPECT_EQ(rows_from(options, &position), "{\"n\":3}\n{\"m\":4}\n");
  EXPECT_EQ(rows_from(options, &position), "");
  saved_file("part [1].csv", "n\n9\n");
  EXPECT_THAT(rows_from(options, &position), HasSubstr("a file before it has changed"));
}

TEST(FileSource, GivesTheSameBatchFromTheSamePosition) {
  std::string content = "n,text\n";
  for (size_t n = 0; n < batch_records_max + 5; ++n)
    content += std::to_string(n) + ",\"" + std::string(100, 'x') + "\r\n\"\r\n";
  const std::string path = saved_file("long.csv", content);
  const Result<OpenedFiles> opened = open_file_source({.paths = {path}});
  ASSERT_TRUE(opened && opened->source->seek(""));
  const Batch first = opened->source->read({}).value(), second = opened->source->read({}).value();
  EXPECT_EQ(first.records.size(), batch_records_max);
  ASSERT_EQ(second.records.size(), 5u);
  EXPECT_EQ(second.records[0].origin, path + ":20002");
  ASSERT_TRUE(opened->source->seek(first.position));
  EXPECT_EQ(opened->source->read({}).value().records, second.records);
  saved_file("long.csv", content + "more");
  EXPECT_THAT(opened->source->seek(first.position).error().message, HasSubstr("while it was read"));
}

}  // namespace
}  // namespace coterie::pipe
