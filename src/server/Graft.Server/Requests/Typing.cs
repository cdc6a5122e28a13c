namespace Graft.Server;

/// <summary>The value of the <c>typing</c> option: how a request and its response represent SQL values.</summary>
internal enum Typing
{
    /// <summary>Dates are returned as stored, and a string parameter of the form <c>x'41'</c> is refused.</summary>
    Plain,

    /// <summary>Dates are converted to RFC 3339, and such a parameter is a blob.</summary>
    Rqlite,

    /// <summary>All values are returned as stored, and every string parameter is text.</summary>
    Lossless,
}
