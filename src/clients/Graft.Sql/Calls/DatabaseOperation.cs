namespace Graft.Sqlite;

/// <summary>The operation of a <see cref="DatabaseCall"/>.</summary>
internal enum DatabaseOperation : byte
{
    Create = 0,
    Drop = 1,
}
