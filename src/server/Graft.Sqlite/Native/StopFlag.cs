namespace Graft.Sqlite;

/// <summary>Makes all current and later work of some connections fail. Thread-safe.</summary>
/// <remarks>
/// <c>sqlite3_interrupt</c> isn't enough, because it has no effect between two statements
/// (https://sqlite.org/c3ref/interrupt.html).
/// </remarks>
internal sealed class StopFlag
{
    private volatile bool _isSet;

    internal bool IsSet => _isSet;

    internal void Set() => _isSet = true;
}
