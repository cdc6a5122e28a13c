namespace Graft.Cli.Tests;

/// <summary>The files of other programs are converted by the declared types of the table's columns.</summary>
[Trait("Tier", "All")]
public sealed class DeclaredTypeTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const string Result = """{"item":0,"columns":["a"],"types":["blob"]}""";

    [Theory]
    [InlineData("BLOB", "csv", "id,a\n1,\\x00ff\n2,\\x\n3,\n", "X'00FF' X'' NULL", "")]
    [InlineData("bytea", "csv", "id,a\n1,\\000\\\\\\377\n2,12\n3,\"\"\n", "X'005CFF' X'3132' X''", "escape format")]
    [InlineData("BLOB", "csv", "id,a\n1,\\x00\n2,\\x0\n", @"X'00' '\x0'", "line 3 is passed to SQLite as text")]
    [InlineData("BLOB", "tsv", "1\t\\\\x00ff\n2\t\\N\n", "X'00FF' NULL", "COPY")]
    [InlineData("BLOB", "tsv", "1\t\\\\000a\n", "X'0061'", "COPY")]
    [InlineData("REAL", "csv", "1,-Infinity\n2,0.5\n", "-9.0e+999 0.5", "no header")]
    [InlineData("BLOB", "jsonl", """{"id":1,"a":"\\x00ff"}""", "X'00FF'", "")]
    [InlineData("REAL", "jsonl", """[{"a":"-Infinity"},{"a":"NaN"},{"a":0.5}]""", "-9.0e+999 NULL 0.5", "as reals")]
    [InlineData("BOOLEAN", "csv", "id,a\n1,t\n2,FALSE\n3,1\n4,\n", "1 0 1 NULL", "stored as 1 and 0")]
    [InlineData("BOOL", "csv", "id,a\n1,f\n2,maybe\n", "0 'maybe'", "'maybe' on line 3 is not a boolean")]
    [InlineData("BOOLEAN", "tsv", "id\ta\n1\tt\n2\t\\N\n", "1 NULL", "COPY")]
    [InlineData("BOOLEAN", "jsonl", """[{"a":true},{"a":"t"}]""", "1 't'", "'t' is passed to SQLite as text")]
    [InlineData("INTEGER", "csv", "id,a\n1,t\n2,f\n", "1 0", "stored as 1 and 0")]
    [InlineData("INTEGER", "csv", "id,a\n1,5\n2,f\n", "5 'f'", "is not a number")]
    [InlineData("TEXT", "csv", "id,a\n1,t\n2,\\x00\n,\n", @"'t' '\x00'", "1 empty row is skipped")]
    [InlineData("TEXT", "copy", "1\ta\\tb\n2\t\n3\t\\N\n4\t\\\\N\n\\.\n\n", "'a\tb' '' NULL '\\N'", "COPY")]
    [InlineData("TEXT", "tsv", "1\t\\N\n", @"'\N'", "use --format copy")]
    [InlineData("", "csv", "id,a\n1,5\n", "'5'", "no declared type")]
    public async Task A_cell_is_converted_or_a_note_names_it(
        string type,
        string format,
        string text,
        string stored,
        string note
    )
    {
        TestTerminal import = await ImportAsync(0, type, format, text);

        Assert.Equal(stored, await server.ReadAsync("SELECT quote(a) FROM t"));
        Assert.Contains(note, import.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("copy", "1\tC:\\dir\n", "double the backslash")]
    [InlineData("copy", "1\ta\n\\.\n2\tb\n", "line 3 follows the end marker")]
    [InlineData("jsonl", """{"a":{"$blob":"?"}}""", "line 1: $blob must be a base64 string")]
    [InlineData("jsonl", """{"a":{"$blob":"\ud800"}}""", "invalid Unicode")]
    [InlineData("jsonl", Result + "\n[1]", "may be truncated")]
    [InlineData("jsonl", Result + "\n[1,2]", "line 2 must have 1 value")]
    [InlineData("jsonl", Result + "\n" + Result, "more than one result")]
    [InlineData("jsonl", Result + "\n{\"end\":true,\"error\":\"interrupted\"}", "query failed: interrupted")]
    [InlineData("jsonl", Result + "\n[\"AP8=\"]\n{\"end\":true}", "typing=lossless")]
    public async Task An_incomplete_or_ambiguous_export_is_rejected(string format, string text, string reason)
    {
        TestTerminal import = await ImportAsync(2, "BLOB", format, text);

        Assert.Contains(reason, import.Talk, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("INTEGER", "5 2 0.5 'x'")]
    [InlineData("REAL", "5.0 2.0 0.5 'x'")]
    [InlineData("TEXT", "'5' '2.0' '0.5' 'x'")]
    public async Task The_type_flag_converts_the_cells_of_an_untyped_column(string type, string stored)
    {
        await ImportAsync(0, "", "csv", "id,a\n1,5\n2,2.0\n3,0.5\n4,x\n", "--type", $"A={type}");

        Assert.Equal(stored, await server.ReadAsync("SELECT quote(a) FROM t"));
    }

    [Theory]
    [InlineData("id=TEXT", "already declares it")]
    [InlineData("b=TEXT", "has no column 'b'")]
    [InlineData("a=TEXT", "the file has no column 'a'")]
    public async Task The_type_flag_is_rejected_where_it_would_have_no_effect(string flag, string reason)
    {
        TestTerminal import = await ImportAsync(2, "", "csv", "id\n1\n", "--type", flag);

        Assert.Contains(reason, import.Talk, StringComparison.Ordinal);
    }

    private async Task<TestTerminal> ImportAsync(
        int code,
        string type,
        string format,
        string text,
        params string[] flags
    )
    {
        await server.WriteAsync($"DROP TABLE IF EXISTS t; CREATE TABLE t(id INTEGER PRIMARY KEY, a {type})");
        return await server.RunAsync(code, ["import", await server.SaveAsync($"t.{format}", text), .. flags]);
    }
}
