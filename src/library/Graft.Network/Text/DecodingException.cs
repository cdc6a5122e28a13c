namespace Graft.Network;

/// <summary>Text can't be decoded. The message gives the line and a remedy, and never quotes the text.</summary>
internal sealed class DecodingException(string message) : FormatException(message);
