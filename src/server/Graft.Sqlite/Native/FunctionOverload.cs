namespace Graft.Sqlite;

/// <summary>One registration of a function, as <c>PRAGMA function_list</c> shows it.</summary>
/// <param name="Arguments">The number of arguments; negative for any number.</param>
/// <param name="Encoding">The preferred text encoding, such as <c>SQLITE_UTF8</c>.</param>
/// <param name="IsScalar">Whether it is neither an aggregate nor a window function.</param>
/// <param name="Flags">Flags such as <c>SQLITE_DETERMINISTIC</c>.</param>
internal sealed record FunctionOverload(int Arguments, int Encoding, bool IsScalar, int Flags);
