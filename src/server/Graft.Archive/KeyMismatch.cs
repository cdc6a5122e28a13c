namespace Graft.Archive;

/// <summary>The reason why an object can't be read with the available keys.</summary>
internal enum KeyMismatch
{
    /// <summary>The failure isn't about an object's key.</summary>
    None,

    /// <summary>The object is encrypted, and the reader has no keys.</summary>
    NoKeys,

    /// <summary>The object is encrypted with a key that isn't among the reader's keys.</summary>
    UnknownKey,

    /// <summary>The reader has a key, and the object isn't encrypted.</summary>
    Unencrypted,
}
