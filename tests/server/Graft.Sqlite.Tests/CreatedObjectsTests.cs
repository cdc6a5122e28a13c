using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that schema changes and schema queries don't repeat work for all other objects.</summary>
public sealed class CreatedObjectsTests
{
    [Fact]
    public void Loading_only_the_created_objects_gives_the_result_of_a_reload()
    {
        string[] steps =
        [
            "CREATE VIEW early AS SELECT * FROM late, u; CREATE VIRTUAL TABLE words USING fts5(body)",
            "CREATE TABLE Late(a UNIQUE, b, c AS (a + b), d AS (c * c)); CREATE TABLE a(id)",
            "CREATE INDEX by_all ON LATE(a, b, c); CREATE INDEX ux ON u(x, y)",
            "CREATE TRIGGER first AFTER INSERT ON t BEGIN INSERT INTO u SELECT a, b FROM early; END",
            "CREATE TRIGGER second AFTER DELETE ON t BEGIN SELECT * FROM sqlite_master; END",
            "CREATE TABLE IF NOT EXISTS t(a)",
            $"CREATE TABLE named(a DEFAULT '_graft_{new string('x', 70_000)}')",
        ];
        using WriterDatabase added = new();
        using WriterDatabase reloaded = new();
        added.Writer.ReloadSchema();

        foreach (string sql in steps)
        {
            added.Commit(sql);
            reloaded.Commit(sql);
            added.Writer.LoadCreated();
            reloaded.Writer.ReloadSchema();

            Assert.Equal(Describe(reloaded.Writer), Describe(added.Writer));
        }
    }

    [Theory]
    [InlineData("PRAGMA table_info(t)", false)]
    [InlineData("PRAGMA Foreign_Keys", true)]
    [InlineData("SELECT * FROM pragma_foreign_keys", true)]
    public void A_query_keeps_its_reader_reusable_unless_it_can_observe_a_pragma(string sql, bool isDiscarded) =>
        Assert.Equal(isDiscarded, ReaderConnection.MayObserve(Encoding.UTF8.GetBytes(sql), PragmaFlags.ForeignKeysOff));

    private static List<string> Describe(WriterSession session)
    {
        (SchemaCosts costs, SchemaNames names) = (session.Costs, session.Names);
        return
        [
            $"{costs.Count} {costs.TextBytes} {costs.LongestText} {costs.LongestLiteral} {costs.Worst} {costs.Views}",
            $"{names.MentionsSchema} {names.MentionsInternalTables} {names.VirtualTables.Count}",
            .. names.Objects.Select(each =>
                $"{each.FoldedName} {each.RootPage} {costs.Of(each.Name)} {costs.OfTriggers(each.Name)} "
                + $"{costs.IsViewOrTrigger(each.Name)} {names.Has(each.FoldedName)} {names.IsTrigger(each.FoldedName)}"
            ),
        ];
    }
}
