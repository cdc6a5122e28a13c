using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A row of an imported file.</summary>
/// <param name="Line">The line on which the row starts, or the element number in a JSON array.</param>
/// <param name="Values">The values, by column position. Missing trailing values are NULL.</param>
internal readonly record struct ImportRow(long Line, SqlValue[] Values);
