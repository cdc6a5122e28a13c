namespace Graft.Sqlite;

/// <summary>A SQL function that <see cref="StringFunctions"/> can evaluate.</summary>
internal enum StringOperation : byte
{
    None,
    Find,
    Replace,
    Trim,
    TrimStart,
    TrimEnd,
    Format,
}
