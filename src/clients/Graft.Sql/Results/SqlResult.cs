namespace Graft.Sqlite;

/// <summary>
/// The result of one statement: a <see cref="SqlChange"/>, <see cref="SqlRows"/> or <see cref="SqlFailure"/>.
/// </summary>
/// <param name="Item">The index, in the request, of the SQL text that contains the statement.</param>
public abstract record SqlResult(int Item);
