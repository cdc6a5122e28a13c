using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>
/// SQLite accepts names that are not valid UTF-8, so nodes must handle them when they build statements from names.
/// </summary>
public sealed class OddNameTests
{
    [Theory]
    [InlineData("words", "é😀")]
    [InlineData("a\xFFb", "\xE9\x80 \xF0\x9F")]
    public void A_name_round_trips(string one, string other)
    {
        foreach (byte[] name in new[] { Encoding.Latin1.GetBytes(one + other), Encoding.UTF8.GetBytes(one + other) })
        {
            Assert.Equal(name, NameText.Bytes(NameText.Of(name)));
        }
    }

    [Fact]
    public async Task Nodes_handle_names_that_are_not_UTF_8()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        string[] requests =
        [
            "CREATE TABLE #t(#a INTEGER PRIMARY KEY, b REFERENCES #t); INSERT INTO #t VALUES (1, 1)",
            "CREATE VIRTUAL TABLE #f USING fts4(x); INSERT INTO #f VALUES ('word')",
            "CREATE VIRTUAL TABLE #g USING fts5(x); INSERT INTO #g VALUES ('a'); INSERT INTO #g(#g) VALUES ('rebuild')",
            "PRAGMA foreign_keys=OFF; INSERT INTO #t VALUES (2, 2); PRAGMA foreign_keys=ON",
            "INSERT INTO #f SELECT x||' more' FROM #f; UPDATE #g SET x='other'",
        ];
        UInt128 before = await database.DigestAsync();

        foreach (string sql in requests)
        {
            SqlStatement statement = SqlStatement.FromUtf8(Encoding.Latin1.GetBytes(sql.Replace('#', '\xFF')), []);
            Assert.Null((await database.ExecuteAsync(new SqlRequest([statement])))[0].FirstFailure);
            UInt128 after = await database.DigestAsync();
            Assert.NotEqual(before, after);
            before = after;
        }

        byte[] image = await database.ImageAsync();
        await using TestDatabase other = await TestDatabase.OpenAsync();
        await other.RestoreAsync(image, database.Index);
        Assert.Equal(before, await other.DigestAsync());
    }
}
