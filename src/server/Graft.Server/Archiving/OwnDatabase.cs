namespace Graft.Server;

/// <summary>The SQL database of a <c>graft run</c> node, in which version 0.2.0 let users create tables.</summary>
internal static class OwnDatabase
{
    /// <summary>Selects this database in place of an application's database in backups, dumps and archives.</summary>
    internal const string Name = ":node:";
}
