namespace Graft.Run;

/// <summary>How connections are forwarded, and how the application learns the client's address.</summary>
internal enum ForwardMode
{
    /// <summary>HTTP/1.1, including WebSockets. The <c>X-Forwarded-*</c> headers identify the client.</summary>
    Http,

    /// <summary>
    /// Raw TCP, preceded by a line with the client's address in the PROXY protocol
    /// (https://www.haproxy.org/download/3.0/doc/proxy-protocol.txt, version 1).
    /// </summary>
    Proxy,

    /// <summary>Raw TCP only. To the application, all clients appear to be local.</summary>
    Bytes,
}
