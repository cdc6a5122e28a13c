namespace Graft.Cli.Tests;

/// <summary>The features and faults that <see cref="CombinedTests"/> combines.</summary>
internal enum Feature
{
    // Client protocols.
    Http,
    Libsql,
    LibsqlSocket,
    Driver,
    AdoNet,
    Grpc,
    Shell,
    Embedded,

    // Kinds of transaction. Every seed also sends single statements.
    Batch,
    Immediate,
    Deferred,
    Optimistic,

    ConnectionState,
    DefaultDatabase,
    NamedDatabase,
    Extension,
    FullText,
    Vectors,
    GeneratedSql,
    RowChanges,
    Statistics,
    Accounts,
    Settings,
    SchemaChanges,
    Encryption,
    Snapshots,
    EarlierRestore,
    EarlierUndo,
    Copies,
    ScriptOnAll,
    Conversion,

    // Faults, which can strike inside a transaction.
    LeaderChange,
    Restart,
    Replacement,
}
