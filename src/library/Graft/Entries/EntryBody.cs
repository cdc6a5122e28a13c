namespace Graft;

/// <summary>The content that follows an entry's envelope (docs/internals/effects.md).</summary>
internal enum EntryBody : byte
{
    /// <summary>A command of the envelope's form.</summary>
    Command,

    /// <summary>The final entry of an execution, which starts with an <see cref="EffectsHeader"/>.</summary>
    Effects,

    /// <summary>An <see cref="EffectsPart"/>.</summary>
    Part,
}
