namespace Graft.Sqlite.Tests;

/// <summary><c>PRAGMA recursive_triggers</c> applies to the rest of the request or transaction.</summary>
public sealed class RecursiveTriggerTests
{
    private const string Books = """
        CREATE TABLE book(isbn TEXT PRIMARY KEY, title TEXT);
        CREATE VIRTUAL TABLE book_fts USING fts5(title, content='book');
        CREATE TRIGGER book_new AFTER INSERT ON book BEGIN
          INSERT INTO book_fts(rowid, title) VALUES (new.rowid, new.title); END;
        CREATE TRIGGER book_old AFTER DELETE ON book BEGIN
          INSERT INTO book_fts(book_fts, rowid, title) VALUES ('delete', old.rowid, old.title); END;
        INSERT INTO book VALUES ('1', 'red cover');
        """;

    private const string Red = "SELECT count(*) FROM book_fts WHERE book_fts MATCH 'red'";

    [Theory]
    [InlineData("PRAGMA recursive_triggers=ON; {0}", "0")]
    [InlineData("PRAGMA recursive_triggers = 1; BEGIN; {0}; COMMIT", "0")]
    [InlineData("PRAGMA recursive_triggers=ON; PRAGMA recursive_triggers=OFF; {0}", "1")]
    [InlineData("{0}", "1")]
    public async Task ARowThatIsReplacedLeavesItsSearchIndexAsync(string request, string found)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Books);
        const string Replace = "INSERT OR REPLACE INTO book VALUES ('1', 'blue cover')";
        string sql = request.Replace("{0}", Replace, StringComparison.Ordinal);

        Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);

        Assert.Equal(found, await database.RowsAsync(Red));
        Assert.Equal("0", TestDatabase.Text(await database.ExecuteAsync("PRAGMA recursive_triggers")));
    }

    /// <summary>Steps at all recursion levels count, and SQLite allows 1,000 levels.</summary>
    [Fact]
    public async Task Trigger_recursion_is_bounded()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE n(a); CREATE TRIGGER again AFTER INSERT ON n WHEN new.a"
                + " BEGIN INSERT INTO n VALUES (new.a - 1); END"
        );

        SqlAnswer answer = await database.ExecuteAsync("PRAGMA recursive_triggers=ON; INSERT INTO n VALUES (900)");
        Assert.Null(answer.FirstFailure);
        Assert.InRange(answer.Steps, 900 * 5, 900 * 50);
        Assert.Equal("901", await database.RowsAsync("SELECT count(*) FROM n"));

        answer = await database.ExecuteAsync("PRAGMA recursive_triggers=ON; INSERT INTO n VALUES (1200)");
        Assert.Equal("too many levels of trigger recursion", answer.FirstFailure?.Message);
        Assert.Equal("901", await database.RowsAsync("SELECT count(*) FROM n"));

        await database.ExecuteAsync("INSERT INTO n VALUES (5)");
        Assert.Equal("903", await database.RowsAsync("SELECT count(*) FROM n"));
    }

    [Fact]
    public async Task The_pragma_lasts_for_the_rest_of_an_interactive_transaction()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(Books);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database);

        transaction.Execute("PRAGMA recursive_triggers=ON");
        transaction.Execute("INSERT OR REPLACE INTO book VALUES ('1', 'blue cover')");

        Assert.Equal("0", transaction.Execute(Red));
        Assert.Equal("", await transaction.CommitAsync());
        Assert.Equal("0", await database.RowsAsync(Red));
        transaction.BeginAgain();
        Assert.Equal("0", transaction.Execute("PRAGMA recursive_triggers"));
    }

    /// <summary>
    /// Ignoring it silently would mislead users, because a plain SQLite connection keeps the setting.
    /// </summary>
    [Fact]
    public async Task A_standalone_pragma_is_rejected_with_an_alternative()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        const string On = "PRAGMA recursive_triggers=ON";
        foreach (SqlAnswer answer in new[] { await database.ExecuteAsync(On), await database.QueryAsync(On) })
        {
            Assert.Contains("ON CONFLICT", answer.FirstFailure?.Message, StringComparison.Ordinal);
        }

        Assert.Null((await database.ExecuteAsync("PRAGMA recursive_triggers=OFF")).FirstFailure);
    }
}
