namespace Graft.Sqlite;

/// <summary>The kind of a <see cref="TemporaryObject"/>.</summary>
internal enum TemporaryKind
{
    Table,
    Index,
    View,
    Trigger,
}
