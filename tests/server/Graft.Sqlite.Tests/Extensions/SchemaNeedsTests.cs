namespace Graft.Sqlite.Tests;

[Trait("Replication", "None")]
public sealed class SchemaNeedsTests
{
    [Theory]
    [InlineData("CREATE TABLE t(a DEFAULT (f()), b CHECK (1 < \"G\"(b)), c AS (abs(h(a))))", "t f, t g, t h")]
    [InlineData("CREATE TABLE t(a VARCHAR(9) COLLATE de, b COLLATE NOCASE REFERENCES u(x), UNIQUE(a))", "t de")]
    [InlineData("CREATE UNIQUE INDEX IF NOT EXISTS main.i ON t(f(a)) WHERE NOT g(b) AND c IN (1)", "i f, i g")]
    [InlineData("CREATE VIEW v(a) AS WITH b(x) AS (VALUES (1)), c(y) AS (SELECT f(1) AS y) SELECT 1", "v f")]
    [InlineData("CREATE VIEW v AS SELECT CAST(a AS DECIMAL(3)), sum(a) FILTER (WHERE 1) OVER (), 'f(1)'", "")]
    [InlineData("CREATE VIEW v AS SELECT vector32(a), regexp(a, b) FROM json_each(1), pragma_table_info(1)", "")]
    [InlineData("CREATE VIEW v AS SELECT * FROM generate_series(1) JOIN (t) USING (a)", "v generate_series")]
    [InlineData("CREATE VIRTUAL TABLE s USING fts5(a)|CREATE VIEW v AS SELECT bm25(s) FROM s('x')", "")]
    [InlineData("CREATE VIRTUAL TABLE s USING vec0(a)|CREATE VIEW v AS SELECT * FROM s", "s vec0, v vec0")]
    [InlineData("CREATE TRIGGER r DELETE ON t WHEN f() BEGIN SELECT RAISE(IGNORE); SELECT g(); END", "r f, r g")]
    [InlineData("CREATE TRIGGER r DELETE ON t BEGIN INSERT INTO u(a) VALUES (1) ON CONFLICT(a) DO NOTHING; END", "")]
    [InlineData("SELECT f()|CREATE|CREATE VIEW v AS SELECT abs(|", "")]
    public void Only_names_that_Graft_lacks_are_reported(string statements, string expected)
    {
        IEnumerable<byte[]> sql = statements.Split('|').Select(static each => NameText.Bytes(each));

        List<SchemaNeed> needs = SchemaNeeds.Find(sql, BuiltInNames.Of(SqliteLibrary.Load(null)).Has);

        Assert.Equal(expected, string.Join(", ", needs.Select(static need => $"{need.Owner} {need.Name}")));
    }
}
