namespace Graft.Sqlite;

/// <summary><content>Queries on databases that another program writes.</content></summary>
public sealed partial class SqliteStateMachine
{
    /// <summary>Runs queries on this state machine's own database.</summary>
    internal QueryService Queries => _services.Queries;

    /// <summary>Creates the query services for another program's databases.</summary>
    /// <param name="pin">Pins the newest state of a database. Returns null if the database doesn't exist.</param>
    internal ExternalDatabases CreateExternalDatabases(Func<string, IPinnedDatabase?> pin) =>
        new(_services, () => TimeZone, pin);
}
