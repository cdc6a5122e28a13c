namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests of code that also replays old logs or serves an unconverted database. A subclass in
/// <c>StatementSuites.cs</c> repeats them with statement entries.
/// </summary>
public abstract class BothModesTests
{
    protected virtual ReplicationMode Mode => ReplicationMode.Effects;

    /// <summary>The newest rule set of <see cref="Mode"/>.</summary>
    private protected SqlRules Newest => Mode == ReplicationMode.Effects ? RuleSets.Newest : RuleSets.LastForStatements;
}
