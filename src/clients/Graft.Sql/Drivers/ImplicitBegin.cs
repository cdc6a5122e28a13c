namespace Graft.Sqlite;

/// <summary>The transaction that a request begins if none is open. The values are part of the wire format.</summary>
internal enum ImplicitBegin : byte
{
    None = 0,
    Deferred = 1,
    Immediate = 2,
}
