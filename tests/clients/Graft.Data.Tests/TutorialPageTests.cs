using Dapper;
using Graft.Testing;
using Graft.TestServer;
using SqliteCommand = Graft.Data.GraftCommand;
using SqliteConnection = Graft.Data.GraftConnection;
using SqliteDataReader = Graft.Data.GraftDataReader;
using SqliteParameter = Graft.Data.GraftParameter;
using SqliteTransaction = Graft.Data.GraftTransaction;

namespace Graft.Data.Tests;

/// <summary>What docs/server/from-microsoft-data-sqlite.md shows is here to the letter, and runs.</summary>
public sealed class TutorialPageTests(SharedServer shared)
{
    private const string Fence = "```";

    [Fact]
    public void The_connection_of_the_page_can_be_made()
    {
        using var connection = new GraftConnection("Host=127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082");

        Assert.Equal("127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082", connection.DataSource);
    }

#pragma warning disable xUnit1051, MA0040, CA2016 // A page shows the calls without a cancellation token.
    [Fact]
    [Trait("Tier", "All")]
    public async Task The_programs_of_the_page_run()
    {
        await using GraftTestServer server = await GraftTestServer.StartAsync();
        await using var connection = new GraftConnection(server.ConnectionString);
        await connection.OpenAsync();
        await connection.ExecuteAsync("CREATE TABLE account(name TEXT PRIMARY KEY, cents INTEGER NOT NULL)");
        string[] names = ["ann", "bob"];

        await using GraftBatch batch = connection.CreateBatch();
        foreach (string name in names)
        {
            batch.BatchCommands.Add("INSERT INTO account VALUES (@name, 0)").Parameters.AddWithValue("@name", name);
        }

        await batch.ExecuteNonQueryAsync();

        await connection.InTransactionAsync(async transaction =>
        {
            long cents = await connection.ExecuteScalarAsync<long>("SELECT cents FROM account WHERE name = 'ann'");
            cents -= 300;
            await connection.ExecuteAsync("UPDATE account SET cents = @cents WHERE name = 'ann'", new { cents });
        });

        Assert.Equal([-300L, 0L], await connection.QueryAsync<long>("SELECT cents FROM account ORDER BY name"));
    }
#pragma warning restore xUnit1051, MA0040, CA2016

    [Fact]
    public void Code_with_the_old_names_runs()
    {
        using var connection = new SqliteConnection(shared.ConnectionString);
        connection.Open();
        using SqliteTransaction transaction = connection.BeginTransaction();
        using var command = new SqliteCommand("SELECT $value", connection, transaction);
        command.Parameters.Add(new SqliteParameter("$value", 7));
        using SqliteDataReader reader = command.ExecuteReader();

        Assert.True(reader.Read());
        Assert.Equal(7, reader.GetInt32(0));
    }

    [Fact]
    public void The_page_shows_these_programs()
    {
        string page = Read("docs/server/from-microsoft-data-sqlite.md");
        string source = Unindent(Read("tests/clients/Graft.Data.Tests/TutorialPageTests.cs"));

        string[] shown = [.. page.Split($"{Fence}csharp\n")[1..].Select(static block => block.Split(Fence)[0])];

        Assert.Equal(4, shown.Length);
        Assert.All(shown, program => Assert.Contains(Unindent(program), source, StringComparison.Ordinal));
    }

    private static string Read(string file) => File.ReadAllText(Path.Join(SourceTree.Root, file));

    private static string Unindent(string text) =>
        string.Join('\n', text.Split('\n').Select(static line => line.TrimStart()));
}
