namespace Graft.Bench.Answers;

/// <summary>The source of a bar's value, which determines its color.</summary>
internal enum BarKind
{
    Own,
    Rival,

    /// <summary>The hardware limit.</summary>
    Limit,
}
