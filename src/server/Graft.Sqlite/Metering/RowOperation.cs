namespace Graft.Sqlite;

/// <summary>A change to a row, which a trigger or a foreign key action can react to.</summary>
internal enum RowOperation
{
    Insert,
    Update,
    Delete,
}
