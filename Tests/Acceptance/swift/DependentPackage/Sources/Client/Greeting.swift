// A module of the importer that is named Client.
import RastClient

public func greet(with client: RastClient) async throws { try await client.put("greeting", "hello") }
