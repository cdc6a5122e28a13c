using DbUp;
using DbUp.Builder;
using DbUp.Engine;
using DbUp.Sqlite.Helpers;
using Graft.Data;

namespace Graft.Libraries;

/// <summary>Runs each script once, and rolls back one that fails.</summary>
internal static class DbUpScenario
{
    internal static string Run(string connectionString)
    {
        using var connection = new GraftConnection(connectionString);
        using var shared = new SharedConnection(connection);
        UpgradeEngineBuilder builder = DeployChanges.To.SqliteDatabase(shared);

        UpgradeEngine engine = builder
            .WithScript("1", "CREATE TABLE note(text)")
            .WithScript("2", "INSERT INTO note VALUES ('kept')")
            .WithScript("3", "INSERT INTO note VALUES ('lost'); INSERT INTO missing VALUES (1)")
            .WithTransactionPerScript()
            .LogToNowhere()
            .Build();
        engine.PerformUpgrade();
        engine.PerformUpgrade();
        using var notes = new GraftCommand("SELECT group_concat(text) FROM note", connection);
        return $"scripts {string.Join(',', engine.GetExecutedScripts())}; notes {notes.ExecuteScalar()}";
    }
}
