namespace Graft.Sqlite;

/// <summary>The operation of a <see cref="RequestFrame"/>. The values are part of the wire format.</summary>
internal enum DriverOperation : byte
{
    None = 0,

    /// <summary>Runs one statement.</summary>
    Execute = 1,

    /// <summary>Runs one statement for each row of values.</summary>
    ExecuteMany = 2,

    /// <summary>Divides a script into parts that commit at most once.</summary>
    Split = 3,

    /// <summary>Runs one part of a script.</summary>
    Script = 4,

    /// <summary>Returns a statement's kind and parameters.</summary>
    Describe = 5,

    /// <summary>Makes the outcome of a key final, and returns it.</summary>
    Outcome = 6,
}
