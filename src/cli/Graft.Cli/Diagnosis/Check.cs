namespace Graft.Cli;

/// <summary>The result of one diagnostic check.</summary>
/// <param name="Level">The severity.</param>
/// <param name="Text">The finding, in one sentence.</param>
/// <param name="Advice">An explanation or remedy, or empty if there is none.</param>
/// <param name="Run">A suggested command, or empty if there is none.</param>
internal sealed record Check(CheckLevel Level, string Text, string Advice, string Run);
