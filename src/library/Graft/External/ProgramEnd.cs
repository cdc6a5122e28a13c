namespace Graft;

/// <summary>The result of a program that ran to completion.</summary>
/// <param name="Status">The exit status.</param>
/// <param name="Output">The standard output.</param>
/// <param name="Errors">The standard error.</param>
internal readonly record struct ProgramEnd(int Status, ReadOnlyMemory<byte> Output, ReadOnlyMemory<byte> Errors);
