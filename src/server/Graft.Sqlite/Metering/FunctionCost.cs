namespace Graft.Sqlite;

/// <summary>How a function's cost grows with its arguments.</summary>
internal enum FunctionCost
{
    /// <summary>
    /// The product of the lengths of the first two arguments: the function searches for one at every position in the
    /// other.
    /// </summary>
    Product,

    /// <summary>
    /// A high multiple of the first argument's length: every two bytes of a format string may format a number.
    /// </summary>
    Format,

    /// <summary>
    /// The first argument's length times the number of arguments: each path is resolved from the start of the document.
    /// </summary>
    Paths,

    /// <summary>
    /// Not allowed in writes at any cost: the last digits of the result depend on the machine, so rows would differ
    /// between nodes. For queries in interactive transactions, see <see cref="RecordedFunctionResults"/>.
    /// </summary>
    Forbidden,
}
