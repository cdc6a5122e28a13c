// Repeats the tests of BothModesTests with the entries of statement replication, under rule set 7 or the test's own.
namespace Graft.Sqlite.Tests;

[Trait("Tier", "All")]
public sealed class StatementApplyTests : ApplyTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementEngineChangeTests : EngineChangeTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementFullDiskTests : FullDiskTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementGeneratedIdTests : GeneratedIdTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementGeneratedScriptTests : GeneratedScriptTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementGeneratedTransactionTests : GeneratedTransactionTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementIndexMemoryTests : IndexMemoryTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementLargeValueTests : LargeValueTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementLoadedDatabaseTests : LoadedDatabaseTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementNodeMemoryTests : NodeMemoryTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementPowerLossTests : PowerLossTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementSnapshotTests : SnapshotTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementStreamTests : StreamTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementTimeZoneTests : TimeZoneTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementToldResultTests : ToldResultTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}

[Trait("Tier", "All")]
public sealed class StatementTransactionTests : TransactionTests
{
    protected override ReplicationMode Mode => ReplicationMode.Statements;
}
