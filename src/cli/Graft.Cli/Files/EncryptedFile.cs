using System.Text.Json;

namespace Graft.Cli;

/// <summary>A stored encrypted backup.</summary>
/// <param name="KeyId">The ID of the key.</param>
/// <param name="Bytes">The size of the encrypted file.</param>
/// <param name="Hash">The SHA-256 of the encrypted file.</param>
internal sealed record EncryptedFile(ulong KeyId, long Bytes, string Hash)
{
    /// <summary>The number of users in the file; null if it has no accounts.</summary>
    internal int? Users { get; init; }

    /// <summary>Returns the line for a command's result.</summary>
    internal string Describe() =>
        $"encrypted with key {KeyId:x16}"
        + (Users is > 0 and int users ? $"; includes {Words.Count(users, "user")}\n" : "\n");

    internal void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject("encrypted");
        json.WriteString("keyId", $"{KeyId:x16}");
        json.WriteNumber("bytes", Bytes);
        json.WriteString("sha256", Hash);
        if (Users is { } users)
        {
            json.WriteNumber("users", users);
        }

        json.WriteEndObject();
    }
}
