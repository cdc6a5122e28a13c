namespace Graft.Sqlite;

/// <summary>Describes a running write, a running query or an open transaction.</summary>
public sealed class SqlActivity
{
    internal SqlActivity() { }

    /// <summary>Gets the ID for cancellation. Unlike a transaction's own ID, it grants no access.</summary>
    public string Id { get; internal init; } = "";

    /// <summary>Gets the kind of work.</summary>
    public SqlActivityKind Kind { get; internal init; }

    /// <summary>Gets the name of the user; empty if it is unknown.</summary>
    public string User { get; internal init; } = "";

    /// <summary>Gets the client's <c>Application Name</c>; empty if it has sent none.</summary>
    public string Application { get; internal init; } = "";

    /// <summary>Gets the time since the work began.</summary>
    public TimeSpan Age { get; internal init; }

    /// <summary>Gets the total time for which the work's statements have kept other writes waiting.</summary>
    public TimeSpan BlockingTime { get; internal init; }

    /// <summary>Gets the start of the SQL, without parameters. For a transaction, this is its latest call.</summary>
    public string Sql { get; internal init; } = "";

    /// <summary>Gets the state for display, such as <c>running</c> or <c>idle</c>.</summary>
    public string State { get; internal init; } = "";

    /// <summary>Whether the work still delays other writes. A running write always does.</summary>
    internal bool BlocksWrites { get; init; }
}
