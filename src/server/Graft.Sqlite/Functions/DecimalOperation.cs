namespace Graft.Sqlite;

/// <summary>The operation that a function in <see cref="DecimalFunctions"/> performs.</summary>
internal enum DecimalOperation
{
    Add,
    Multiply,
    Divide,
    Remainder,
    Negate,
    Compare,
    Sum,
    Average,
    Least,
    Greatest,
}
