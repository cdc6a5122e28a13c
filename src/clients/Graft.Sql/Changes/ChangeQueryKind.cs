namespace Graft.Sqlite;

/// <summary>The operation of a <see cref="ChangeQuery"/>. The values are sent to nodes.</summary>
internal enum ChangeQueryKind : byte
{
    /// <summary>Returns the newest position.</summary>
    Newest = 0,

    /// <summary>Returns the changes after a position.</summary>
    Changes = 1,

    /// <summary>Starts a copy, and returns its first page.</summary>
    BeginCopy = 2,

    ContinueCopy = 3,
    EndCopy = 4,

    /// <summary>Restarts the idle timeout of a copy.</summary>
    KeepCopy = 5,
}
