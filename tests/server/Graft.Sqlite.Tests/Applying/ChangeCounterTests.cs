namespace Graft.Sqlite.Tests;

public sealed class ChangeCounterTests
{
    [Theory]
    [InlineData("SELECT 1", false, 7)]
    [InlineData("DELETE FROM u WHERE 0", true, 0)]
    [InlineData("INSERT INTO u VALUES (1, 2), (3, 4)", true, 2)]
    public void Only_the_clients_writes_change_the_count(string sql, bool isWrite, int expected)
    {
        using var entry = new OpenEntry();
        var changes = new ChangeCounter(entry.Session) { Count = 7 };
        entry.Session.SetSetting("written by Graft", 1);
        using SqliteStatement statement = entry.Session.Connection.Prepare(sql);

        bool isShown = changes.Show();
        statement.StepOrThrow();
        changes.Update(statement, isWrite ? StatementTraits.ChangesRows : StatementTraits.None, isShown);

        Assert.Equal(expected, changes.Count);
    }
}
